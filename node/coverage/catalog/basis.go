package catalog

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"iter"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Whether a backup is up to date is decided by comparing three digests with those of the cluster: Opens, of the secrets that open it; Guards,
// of the settings that control access to keys; and Codes, of the authentication codes of its node.

// Opens returns the digest of the recovery code and the backup key that new backups need.
func Opens(s *state.State) string { return s.Backup.Opens() }

// OpensOf is Opens for one backup. It is empty if nothing opens it, because the recovery code had not confirmed its owner.
func OpensOf(m backup.Manifest) string {
	if len(m.Vouch) == 0 {
		return ""
	}
	return model.BackupOpens(m.Domain, m.Lock)
}

// Possible reports whether a backup that is created now can be restored.
func Possible(s *state.State) bool {
	return s.Backup.Code.Digest() != "" && s.Backup.Code.Owner == model.CertificateHash(s.Cluster.Owner)
}

// Guards returns the digest of the settings that a restore must not roll back: permissions and the protection of slots.
func Guards(s *state.State) string {
	_, all := guardDigests(s)
	return all
}

// guardDigests returns Guards, and the same without the destroyed and accepted keys, which change often.
func guardDigests(s *state.State) (access, all string) {
	s = s.Whole()
	d := newDigest()
	d.line("owner %s %x, settings %d", s.Cluster.ID, s.Cluster.Owner, s.Settings.Version)
	for name, n := range sortedEntries(s.Nodes) {
		d.line("node %q %q", name, n.PeerAddress) // a restore asks them whether they still run
	}

	for _, label := range s.Labels() {
		d.addSlot(label, s.Labeled(label))
	}

	d.addPeople(s)
	for act, p := range sortedEntries(s.Policies) {
		d.line("policy %q %d", act, p.Version)
	}

	d.addPrograms(s)

	d.line("escrow %q", slices.Sorted(maps.Keys(s.Escrow.Masters)))
	for fp, e := range sortedEntries(s.Escrow.Keys) {
		d.line("copy %q %q", fp, e.SHA256) // an earlier one may have failed
	}

	access = d.String()
	d.line("lost %q %q", slices.Sorted(maps.Keys(s.Destroyed)), slices.Sorted(maps.Keys(s.Stolen)))
	if len(s.Accepted) > 0 { // no backup has these keys, so only its state can name them after a restore
		d.line("accepted %q", slices.Sorted(maps.Keys(s.Accepted)))
	}

	for name, e := range sortedEntries(s.Exports) { // a restore records the keys of an open one as possibly exported
		d.line("export %q %d", name, e.Opened.Unix())
	}
	for name, e := range sortedEntries(s.Exported) {
		d.line("exported %q %s", name, e.Result)
	}

	for fp, l := range sortedEntries(s.CRLs) { // not its number, which a daily renewal changes
		d.line("revocations %q %v %d", fp, l.Settings, l.Version)
	}
	return access, d.String()
}

// addSlot adds the settings that protect a slot.
func (d digest) addSlot(label string, slot model.Slot) {
	d.line("slot %q %d %d %d", label, slot.Settings.Version, slot.Sync.Version, slot.RotateEvery)
	if slot.Domain.ID != "" {
		d.line("domain %s %x", slot.Domain.ID, slot.Domain.Sealed.Key)
	}
	if slot.Domain.HasSpare() {
		d.line("spare %s", slot.Domain.Sealed.Spare.Code)
	}

	for _, k := range slot.WrappingKeys {
		d.line("wrapping key %s %q %t", k.ID, k.Holders, k.Ended)
	}

	if slot.Isolated {
		d.line("isolated")
	}

	for act, p := range sortedEntries(slot.Policies) {
		d.line("own policy %q %d", act, p.Version)
	}

	for _, split := range slot.Custody {
		d.line("split %q", split.ID)
	}

	for node, seat := range sortedEntries(slot.Seats) {
		d.line("seat %q %q %t %d %t", node, seat.Mode, seat.Kept, seat.Level, seat.Waits)
	}
}

// addPeople adds the accounts and the custodians, with their credentials.
func (d digest) addPeople(s *state.State) {
	for name, a := range sortedEntries(s.Accounts) {
		d.line("account %q %d %q %t %x", name, a.Version, a.Hash, a.Disabled, a.TOTP.Sealed)
		if a.IsCompany() {
			d.line("binding %q %q %x", a.Binding.Issuer, a.Binding.Subject, a.Binding.LinkKey)
		}
		for _, p := range a.Passkeys {
			d.line("passkey %q", p.ID)
		}
		for _, c := range a.Certificates {
			d.line("certificate %q", c.Fingerprint)
		}
	}

	if s.Provider.Issuer != "" {
		d.line("provider %d", s.Provider.Saved.Version)
	}

	for name, c := range sortedEntries(s.Custodians) {
		d.line("custodian %q %q", name, c.Sealed)
		for _, card := range c.Cards {
			d.line("card %x %d", card.Point, card.Added.UnixNano()) // it gets its shares when it is added
		}
	}
}

// addPrograms adds the applications and the PKCS#11 clients.
func (d digest) addPrograms(s *state.State) {
	for name, a := range sortedEntries(s.Apps) {
		d.line("application %q %d", name, a.Version)
	}

	for name, c := range sortedEntries(s.Clients) {
		d.line("client %q %q %q", name, c.Token, c.Certificate)
		if !c.OpenUntil.IsZero() { // otherwise it would be opened without an end after a restore, as by a new enrollment code
			d.line("closed, or open for a period")
		}
		if c.Version > 0 {
			d.line("version %d", c.Version)
		}
		if c.Enrolled() { // a machine cannot be resumed with a certificate that the backup lacks
			d.line("machine %q", c.Machine.Certificate.Hash)
		}
	}
}

// Codes returns the digest of which tokens a node has, and since when each has its code. A node stores a code before it reports that,
// so a backup never has an older one than the state in it says.
func Codes(s *state.State, node string) string {
	s = s.Whole()
	d := newDigest()
	d.line("admin %q %q", s.Nodes[node].Serial, s.Nodes[node].Key)
	for label, slot := range sortedEntries(s.Slots) {
		if seat, has := slot.Seats[node]; has {
			d.line("token %q %q %q %t %d %d", label, seat.Serial, seat.Mode, seat.Kept, seat.Generation, seat.CodeSince.UnixNano())
		}
	}
	for _, label := range RefusedCodes(s, node) {
		d.line("refused %q", label)
	}
	return d.String()
}

// RefusedCodes returns the slots whose tokens refuse the code that a node stores. Its new backups have no code for them.
func RefusedCodes(s *state.State, node string) (labels []string) {
	for label, slot := range s.Whole().Slots {
		if slot.Seats[node].CodeRefused {
			labels = append(labels, label)
		}
	}
	slices.Sort(labels)
	return labels
}

type digest struct{ hash.Hash }

func newDigest() digest { return digest{sha256.New()} }

func (d digest) line(format string, args ...any) { fmt.Fprintf(d, format+"\n", args...) }

func (d digest) String() string { return hex.EncodeToString(d.Sum(nil)) }

func sortedEntries[V any](m map[string]V) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for _, k := range slices.Sorted(maps.Keys(m)) {
			if !yield(k, m[k]) {
				return
			}
		}
	}
}
