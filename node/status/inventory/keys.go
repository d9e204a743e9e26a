package inventory

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// A KeyState says whether a key exists.
type KeyState string

// The states of a key.
const (
	Present    KeyState = "present"
	Destroying KeyState = "destroying" // it is ordered destroyed, and a node has not done that yet
	Destroyed  KeyState = "destroyed"
	Removed    KeyState = "removed"  // a person has removed its last copy
	Vanished   KeyState = "vanished" // its last copy is gone without an order
	Lost       KeyState = "lost"     // it has vanished, and a person has confirmed the loss

	NotRestored KeyState = "not-restored" // the cluster had it before its restore, which still waits for it
)

// A Key is a private or secret key of a slot.
type Key struct {
	Slot, Fingerprint string
	Label, ID         string
	Class, Algorithm  string
	CannotSign        bool // no copy has that usage
	Purpose           string
	State             KeyState
	FirstSeen         time.Time
	Ended             time.Time // when it was ordered destroyed, or has vanished
	Notes             []string  // sentences

	Copies       []Copy
	Certificates []Certificate // the one that expires last comes first
	Backup       catalog.Fallback
	Programs     []string // such as "client ci" or "application ejbca"

	signatures map[string]string // the signature algorithms that nodes have reported for its certificates, by SHA-256
}

// A Copy is a key on one token.
type Copy struct {
	Token       *Token
	Label, ID   string // they can differ from those on other tokens
	Extractable bool

	certificates []string // the digests of those that the token stores with the key
}

// listKeys returns the keys of all slots, including those that are gone, also from slots that no longer exist.
func listKeys(s *situation.Situation, tokens []*Token) (list []Key) {
	slots := map[string][]*Token{}
	for _, d := range s.State.Destroyed {
		slots[d.Slot] = nil
	}
	for _, v := range s.State.Vanished {
		slots[v.Slot] = nil
	}
	for slot := range restoring(s.State) {
		slots[slot] = nil
	}
	for _, t := range tokens {
		slots[t.Slot] = append(slots[t.Slot], t)
	}

	for _, slot := range slices.Sorted(maps.Keys(slots)) {
		list = append(list, keysOfSlot(s, slot, slots[slot])...)
	}

	names := map[[2]string]int{}
	for i, k := range list {
		names[[2]string{k.Slot, k.Fingerprint}] = i
	}
	for _, name := range slices.Sorted(maps.Keys(s.State.Stolen)) {
		theft := s.State.Stolen[name]
		for _, k := range theft.Keys {
			if i, listed := names[[2]string{k.Slot, k.Key.Fingerprint}]; listed && k.Dealt.IsZero() {
				list[i].Notes = append(list[i].Notes, "It may be compromised: "+theft.Node+" was declared stolen.")
			}
		}
	}
	return list
}

// restoring returns the slots of the lost cluster, while its restore is not finished.
func restoring(s *state.State) map[string]model.LostSlot {
	if after := s.Backup.After; after != nil && after.Finished.IsZero() {
		return after.Slots
	}
	return nil
}

// awaitedKeys returns the keys of a slot that a restore waits for, except those in known.
func awaitedKeys(s *state.State, slot string, known map[string]model.Held) map[string]model.Held {
	keys := map[string]model.Held{}
	for fp, k := range restoring(s)[slot].Keys {
		if _, listed := known[fp]; listed || k.Dismissed || k.GivenUp || k.Offered {
			continue
		}
		h := model.Held{Fingerprint: fp, Label: k.Label, ID: k.Latest.ID, Use: k.Use, Class: model.PrivateKey}
		if k.Latest.Secret {
			h.Class = model.SecretKey
		}
		keys[fp] = h
	}
	return keys
}

// keysOfSlot returns the keys of one slot, by label.
func keysOfSlot(s *situation.Situation, slot string, tokens []*Token) []Key {
	records := s.State.AbsentKeys(slot)
	copies := map[string][]Copy{}
	reports := map[string][]coverage.KeyCopy{}
	for _, t := range tokens {
		for fp, h := range s.State.Keys[slot][t.Node].List().All() {
			copies[fp] = append(copies[fp], Copy{Token: t, Label: h.Label, ID: h.ID, Extractable: h.Extractable, certificates: certificatesOf(h)})
			reports[fp] = append(reports[fp], coverage.KeyCopy{Held: h})
			if len(copies[fp]) > 1 {
				h = merged(records[fp], h)
			}
			records[fp] = h
		}
	}
	awaited := awaitedKeys(s.State, slot, records)
	maps.Copy(records, awaited)

	fingerprints := slices.SortedFunc(maps.Keys(records), func(a, b string) int {
		return cmp.Or(cmp.Compare(records[a].Label, records[b].Label), cmp.Compare(a, b))
	})
	backups := catalog.Fallbacks(s.State, slot, fingerprints, "") // as on the page of a key
	applications := applicationsOf(s.State, slot)

	list := make([]Key, len(fingerprints))
	for i, fp := range fingerprints {
		h := records[fp]
		k := Key{Slot: slot, Fingerprint: fp, Label: h.Label, ID: h.ID, Class: h.Class, Algorithm: h.Type, Purpose: s.State.KeyKind(slot, fp),
			FirstSeen: h.Since, Copies: copies[fp], Backup: backups[i]}
		if len(k.Copies) == 0 && k.Purpose == model.UseOther {
			k.Purpose = cmp.Or(h.Use, k.Purpose) // only its last record still has it
		}

		if len(k.Copies) == 0 {
			reports[fp] = []coverage.KeyCopy{{Held: h}}
		}
		k.CannotSign = cannotSign(reports[fp])
		k.signatures = signatureAlgorithms(reports[fp])

		k.setState(s.State)
		if _, waits := awaited[fp]; waits {
			k.State = NotRestored
		}

		if len(k.Copies) == 0 {
			k.Certificates = lastCertificates(&k, h)
		}
		if !h.Identified() {
			k.Notes = append(k.Notes, "Its identity is not verified, so its fingerprint may not be that of the key itself.")
		}
		for _, e := range state.ExportedKeys(s.State, fp) {
			k.Notes = append(k.Notes, words.Exported(e)+" on "+e.Time.UTC().Format(time.DateOnly)+".")
		}
		if len(k.Copies) > 0 {
			k.Programs = slices.Concat(applications, clientsOf(s, slot, fp))
		}
		list[i] = k
	}
	return list
}

func cannotSign(reports []coverage.KeyCopy) bool {
	usage, known := coverage.KeyDetails{Copies: reports}.Usage()
	return known && usage != 0 && usage&hsm.UseSign == 0
}

// signatureAlgorithms returns those of a key's certificates, by SHA-256. A report from before protocol 8 has none.
func signatureAlgorithms(reports []coverage.KeyCopy) map[string]string {
	algorithms := map[string]string{}
	for _, r := range reports {
		names := r.SignatureAlgorithms.Items()
		for i, c := range r.Summaries.Items() {
			if i < len(names) {
				algorithms[c.SHA256] = names[i]
			}
		}
	}
	return algorithms
}

// certificatesOf returns the digests in the record of a copy. Either of its two lists can be cut.
func certificatesOf(h model.Held) []string {
	digests := h.Certs.List()
	for _, c := range h.Summaries.Items() {
		digests = append(digests, c.SHA256)
	}
	return digests
}

// merged combines the records of a key on two tokens. It has the names that were changed last, and the earlier time.
func merged(a, b model.Held) model.Held {
	if b.StoredSince.After(a.StoredSince) {
		a, b = b, a
	}
	if b.Since.Before(a.Since) {
		a.Since = b.Since
	}
	if len(b.Type) > len(a.Type) { // a token may not report the size of an imported key
		a.Type = b.Type
	}
	return a
}

// applicationsOf returns the applications of a slot. Each can use all its keys.
func applicationsOf(s *state.State, slot string) (list []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Apps)) {
		if slices.Contains(s.Apps[name].Slots, slot) {
			list = append(list, "application "+name)
		}
	}
	return list
}

// clientsOf returns the clients that may use a key. A closed one is marked, and not left out, because it can be opened at any time.
func clientsOf(s *situation.Situation, slot, fingerprint string) (list []string) {
	for _, name := range signing.ClientsOf(s.State, slot, fingerprint, s.Now) {
		if s.State.Clients[name].At(s.Now).Closed {
			name += " (closed)"
		}
		list = append(list, "client "+name)
	}
	return list
}

// setState sets the state of a key whose copies are known, and says how it has ended.
func (k *Key) setState(s *state.State) {
	order, ordered := s.Destruction(k.Slot, k.Fingerprint)
	gone, vanished := s.VanishedKey(k.Slot, k.Fingerprint)
	switch {
	case ordered && order.Ender() == model.EndedByLoss:
		k.State = Lost
		k.Ended = order.DeletedAt
		k.Notes = append(k.Notes, decision("Its loss was confirmed", order))
	case ordered:
		k.State = Destroyed
		if order.Open() > 0 || len(k.Copies) > 0 {
			k.State = Destroying
		}
		k.Ended = order.Time
		k.Notes = append(k.Notes, decision("Its destruction was ordered", order))
	case len(k.Copies) > 0:
		k.State = Present
	case vanished:
		k.State = Vanished
		k.Ended = gone.Time
		k.Notes = append(k.Notes, "It "+gone.Words()+".")
	default:
		k.State = Removed
	}
}

// decision says who has given an order, and why.
func decision(what string, order model.Destruction) string {
	if order.Ender() == model.EndedByDeletion {
		return "Another program has deleted it on " + order.DeletedOn + ", and the other nodes follow."
	}
	return words.Stopped(strings.TrimSuffix(fmt.Sprintf("%s by %s: %s", what, words.ByWord(order.By), order.Reason), ": "))
}

// backupStatus returns the code for how well a key is backed up. A key that is gone by a decision needs no backup, and has none.
func (k Key) backupStatus() string {
	if k.State != Present && k.State != Vanished {
		return ""
	}
	return string(k.Backup.Status)
}

// backupWords says where the key can come back from, also after it was destroyed.
func (k Key) backupWords() string {
	if k.State == NotRestored && k.Backup.Backup.File == "" && !k.Backup.Escrow { // nodes report only the backups of keys that this cluster has had
		return "It may be in a backup from before the restore."
	}
	return "It " + k.Backup.Words() + "."
}
