package state

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// CurrentCertificates returns the KeptCurrent records for the keys of a slot, by fingerprint. If a key has no record in this slot, it
// gets the latest record from a slot that no longer lists the key, because a token can come back under another label.
func (s *State) CurrentCertificates(slot string) map[string]model.CertificateRecord {
	found := map[string]model.CertificateRecord{}
	for _, r := range s.Certificates {
		if r.As == model.KeptCurrent && (r.Slot == slot || (len(r.DER) > 0 && found[r.Key].Slot != slot && !s.ListsKey(r.Slot, r.Key))) {
			found[r.Key] = r
		}
	}
	return found
}

// TrimmedRecords returns the list cut to the limits for all keys together. The oldest records are dropped first, and the records of CA keys
// last. The newest record and KeptCurrent records are never dropped. KeptRemoved records do not count, because they have their own
// limits.
func TrimmedRecords(list model.CertificateRecords, s *State) model.CertificateRecords {
	count := 0
	total := 0
	for _, r := range list {
		if r.As != model.KeptRemoved {
			total += r.Size()
			count++
		}
	}

	for _, ofCAs := range []bool{false, true} {
		if count <= model.MaxKept && total <= model.MaxKeptTotal {
			break
		}
		older := list[:len(list)-1].Without(func(r model.CertificateRecord) bool {
			if r.As == model.KeptCurrent || r.As == model.KeptRemoved || (count <= model.MaxKept && (total <= model.MaxKeptTotal || r.Size() == 0)) ||
				(!ofCAs && r.As != model.KeptIssued && s.KeyKind(r.Slot, r.Key) == model.UseCA) {
				return false
			}
			total -= r.Size()
			count--
			return true
		})
		list = append(older, list[len(list)-1])
	}

	return list
}

// recordedBy lists the acts that create each kind of record.
var recordedBy = map[string][]string{
	model.KeptEarlier: {model.ActCertificateIssue, commands.ActCertificateImport},
	model.KeptLatest:  {model.ActCertificateIssue, commands.ActCertificateImport},
	model.KeptIssued:  {model.ActCertificateIssue},
	model.KeptRequest: {commands.ActCertificateRequest, model.ActCertificateIssue, commands.ActCertificateImport},
	model.KeptPurpose: {commands.ActCertificateRequest, model.ActCertificateIssue, commands.ActCertificateImport, commands.ActKeyCreate, commands.ActKeyImport},
	model.KeptCurrent: {commands.ActCertificateRequest, model.ActCertificateIssue, commands.ActCertificateImport, commands.ActKeyCreate},

	model.KeptFalseIssuer: {commands.ActCertificateImport},
}

// Recording returns the latest running act on a node that can create a record, and whose actor may manage the keys of its slot.
func (s *State) Recording(node string, r model.CertificateRecord) (latest model.Act, found bool) {
	for _, id := range cow.SortedKeys(s.Acts) {
		act := s.Acts[id]
		if act.Node == node && slices.Contains(recordedBy[r.As], act.Act) && !act.Started.Before(latest.Started) &&
			Authorize(s, act.Actor, node, model.MayManageKeys, r.Slot) == nil {
			latest = act
			found = true
		}
	}
	return latest, found
}

// SurplusOfClient reports whether r is a client's certificate that a renewal replaces, and the same renewal has already recorded another
// certificate. Such a record is kept as evictable. Otherwise a client could store many certificates, and the next renewal would evict the
// key's earlier certificates to make room for them.
func (s *State) SurplusOfClient(r model.CertificateRecord) bool {
	if r.As != model.KeptEarlier {
		return false
	}
	sum := sha256.Sum256(r.DER[0])
	return s.Keys[r.Slot][r.Node].List().Get(r.Key).FromClients.Has(hex.EncodeToString(sum[:model.CertDigestLength/2])) &&
		slices.ContainsFunc(s.Certificates.Of(r.Slot, r.Key, model.KeptEarlier), func(o model.CertificateRecord) bool { return o.Next == r.Next })
}
