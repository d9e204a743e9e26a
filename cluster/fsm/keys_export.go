package fsm

import (
	"cmp"
	"crypto/rsa"
	"crypto/x509"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// An export gives a key to another system, wrapped for that system's RSA public key. It is closed until a security officer opens it for
// some keys, one recipient and a period. This file opens and closes exports, and authorizes the act. keys_exported.go has the lasting records.

const (
	exportOpen  = "export.open"
	exportClose = "export.close"
	exportAdopt = "export.adopt"

	// ActExport is the act that wraps a key for the recipient of an open export.
	ActExport = "key.export"

	// MaxExportPeriod is the longest time for which an export can be opened.
	MaxExportPeriod = 7 * 24 * time.Hour
)

// Limits of exports.
const (
	maxExportKeys    = 100
	maxOpenExports   = 100
	maxRecipientName = 64
	minRecipientBits = 2048
	maxRecipientKey  = 4096 // bytes; RSA 16384 has 2086
)

// An Export lets the crypto officers of a slot wrap some of its keys for one recipient, until it ends.
type Export struct {
	Slot        string    `json:"slot"`
	Keys        []string  `json:"keys"`                  // fingerprints
	Recipient   string    `json:"recipient"`             // the name that the security officer has given the other system
	Fingerprint string    `json:"recipient_fingerprint"` // the SHA-256 of the recipient's public key
	Public      []byte    `json:"public_key"`            // the recipient's RSA public key, as a DER SubjectPublicKeyInfo
	Reason      string    `json:"reason,omitempty"`
	By          string    `json:"by"`
	Opened      time.Time `json:"opened"`
	Until       time.Time `json:"until"`
	Approved    bool      `json:"approved,omitempty"` // other people have approved it, so the person who opened it may also export
}

// RecipientFingerprint returns the SHA-256 of a recipient's SubjectPublicKeyInfo, in hexadecimal.
func RecipientFingerprint(public []byte) string { return CertificateHash(public) }

func exportName(slot, recipient string) string { return recipient + " " + slot }

// OpenExports returns the exports that are open at a time, ordered by slot and recipient.
func OpenExports(s *State, now time.Time) []Export {
	list := []Export{}
	for _, e := range s.Exports {
		if now.Before(e.Until) {
			list = append(list, e)
		}
	}

	slices.SortFunc(list, func(a, b Export) int {
		return slices.Compare([]string{a.Slot, a.Recipient}, []string{b.Slot, b.Recipient})
	})
	return list
}

// OpenExport opens an export. Its period begins when the command is carried out, which may be with the last approval.
type OpenExport struct {
	Slot      string   `json:"slot"`
	Keys      []string `json:"keys"` // fingerprints
	Recipient string   `json:"recipient"`
	Public    []byte   `json:"public_key"`
	Seconds   int      `json:"seconds"`
	Reason    string   `json:"reason,omitempty"`
}

// Period returns how long the export is to be open.
func (c *OpenExport) Period() time.Duration { return time.Duration(c.Seconds) * time.Second }

func (c *OpenExport) Kind() string { return exportOpen }

func (c *OpenExport) rules() rules {
	return personal(ofSlot(c.Slot, c.Keys...), effects{access: c.addedAccess, alsoNow: c.furtherActs})
}

func (c *OpenExport) describe() (string, string) {
	detail := plural(len(c.Keys), "key") + " to " + describeRecipient(c.Recipient, RecipientFingerprint(c.Public)) + ", for " + PeriodWords(c.Period())
	return "slot/" + c.Slot, clipTo(withReason(detail, c.Reason), maxText)
}

// describeRecipient is part of audit entries, so its text must not change.
func describeRecipient(name, fingerprint string) string {
	return `the recipient "` + name + `" (SHA-256 ` + fingerprint + ")"
}

func (c *OpenExport) validate() error {
	if c.Seconds < 1 || c.Seconds > int(MaxExportPeriod/time.Second) {
		return About("seconds", Errorf(Invalid, "an export can be opened for 1 second to %s", PeriodWords(MaxExportPeriod)))
	}
	if len(slices.Compact(slices.Sorted(slices.Values(c.Keys)))) < len(c.Keys) {
		return About("keys", Errorf(Invalid, "the export names a key twice"))
	}
	return check(checkLabel(c.Slot), About("keys", checkRange("the number of keys", len(c.Keys), 1, maxExportKeys)), checkEach(c.Keys, checkFingerprint),
		About("recipient", checkRecipientName(c.Recipient)), About("public_key", checkRecipientKey(c.Public)),
		About("reason", checkText("the reason", c.Reason, maxReason)))
}

// checkRecipientName refuses quotation marks, with which a name could show approvers another fingerprint.
func checkRecipientName(name string) error {
	if strings.ContainsAny(name, `"\`) {
		return Errorf(Invalid, "the name of the recipient must not contain a quotation mark or a backslash")
	}
	return checkLine("the name of the recipient", name, maxRecipientName)
}

func checkRecipientKey(der []byte) error {
	parsed, err := x509.ParsePKIXPublicKey(der)
	key, isRSA := parsed.(*rsa.PublicKey)
	if err != nil || !isRSA || len(der) > maxRecipientKey || key.N.BitLen() < minRecipientBits {
		return Errorf(Invalid, "the recipient needs an RSA public key of at least %d bits", minRecipientBits)
	}
	return nil
}

// addedAccess returns the recipient, for each key. Opening always widens access, even for a recipient who has had the key before.
func (c *OpenExport) addedAccess(*State, Meta) (changes []access.Change) {
	grant := Export{Slot: c.Slot, Recipient: c.Recipient, Fingerprint: RecipientFingerprint(c.Public)}.grant()
	for _, fp := range c.Keys {
		changes = append(changes, access.Change{Grant: grant, Key: fp})
	}
	return changes
}

// furtherActs adds the policy on security levels where keys never go to a token without one: nobody has rated the recipient.
func (c *OpenExport) furtherActs(s *State, _ Meta) []string {
	if LeavesLevel(s, c.Slot) > 0 {
		return []string{seatLevel}
	}
	return nil
}

// LeavesLevel returns the security level whose protection a key loses by an export from a slot, or 0.
func LeavesLevel(s *State, slot string) int {
	if high := s.Slots[slot].highestLevel(); lowers(high, 0) {
		return high
	}
	return 0
}

// allowed runs before policies are checked, so that nobody approves a command that would be refused.
func (c *OpenExport) allowed(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}

	open := OpenExports(s, m.Time)
	fingerprint := RecipientFingerprint(c.Public)
	for _, e := range open {
		if e.Slot == c.Slot && (e.Fingerprint == fingerprint || e.Recipient == c.Recipient) {
			return refuse("export-open", c.Slot, e.Recipient)
		}
	}
	if len(open) >= maxOpenExports {
		return refuse("exports-full", len(open))
	}

	return checkEach(c.Keys, func(fp string) error {
		return check(CheckExportable(s, c.Slot, fp), s.checkRoomToExport(fp, fingerprint))
	})
}

func (c *OpenExport) apply(s *State, m Meta) error {
	e := Export{Slot: c.Slot, Keys: c.Keys, Recipient: c.Recipient, Fingerprint: RecipientFingerprint(c.Public), Public: c.Public, Reason: c.Reason,
		By: m.Actor.String(), Opened: m.Time, Until: m.Time.Add(c.Period()), Approved: len(s.policiesOn(c, m)) > 0}
	s.endExpiredExports(m)
	s.Exports = with(s.Exports, exportName(e.Slot, e.Fingerprint), e)
	return nil
}

// CheckExportable returns why no export can have a key of a slot, or nil.
func CheckExportable(s *State, label, fp string) error {
	holders := s.holdersOf(label, fp)
	if len(holders) == 0 {
		return refuse("export-no-key", clip(fp), label)
	}

	slot := s.Slots[label]
	key := s.Keys[label][holders[0]].List().Get(fp)
	name := clip(key.Label)
	if name == "" {
		name = clip(fp)
	}

	family, _, _ := strings.Cut(key.Type, " ")
	_, master := s.Escrow.Masters[fp]
	_, destroyed := s.Destruction(label, fp)
	_, sealed := SealOrderOf(s, label, key)
	switch {
	case master:
		return refuse("export-master", name)
	case destroyed:
		return refuse("export-destroyed", name)
	case slot.Domain.ID != "" && key.Class == PrivateKey:
		return refuse("export-domain", name, label)
	case sealed:
		return refuse("export-sealed", name)
	case s.hasSealedCopy(label, fp):
		return refuse("export-not-extractable", name)
	case Promised(s, label, fp):
		return refuse("export-promised", name)
	case !slices.Contains([]string{"RSA", "EC", "AES"}, family):
		return refuse("export-type", name, key.Type)
	case !key.Identified():
		return refuse("export-unverified", name)
	}
	return slot.Refuses(Actor{}, UsesOfKey(s.KeyKind(label, fp))...)
}

// mayExport refuses an act of export, unless an export of its key is open for its recipient at the time of the log entry. The key is checked
// again, because it may have been sealed or protected since the opening.
func (s *State) mayExport(c *BeginAct, m Meta) error {
	if err := Authorize(s, m.Actor, m.Node, MayManageKeys, c.Slot); err != nil { // the permission that the sender names is not enough
		return err
	}

	keys := c.Keys.Items()
	if len(keys) != 1 || c.Object != "slot/"+c.Slot {
		return refuse("export-one-key")
	}
	fp := keys[0].Fingerprint
	if err := CheckExportable(s, c.Slot, fp); err != nil {
		return err
	}

	e := s.Exports[exportName(c.Slot, c.Recipient)]
	if !m.Time.Before(e.Until) || !slices.Contains(e.Keys, fp) {
		return s.refuseExport(c.Slot, keys[0], m.Time)
	}
	return check(s.checkExporter(e, m.Actor), s.checkRoomToExport(fp, e.Fingerprint))
}

// refuseExport says why a key cannot be exported to a recipient for whom no export of it is open.
func (s *State) refuseExport(slot string, key ActKey, now time.Time) error {
	name := clip(cmp.Or(key.Label, key.Fingerprint))
	hasKey := func(e Export) bool { return e.Slot == slot && slices.Contains(e.Keys, key.Fingerprint) }
	if slices.ContainsFunc(OpenExports(s, now), hasKey) {
		return refuse("export-other", name, slot)
	}
	return refuse("export-closed", name, slot)
}

// checkExporter refuses the account that has opened an export without approvals, its API tokens, and an account whose password it knows.
// The console is exempt, as from all roles: root can reach an active token without Keyferry.
func (s *State) checkExporter(e Export, actor Actor) error {
	if e.Approved || actor.Kind != ByAccount {
		return nil
	}
	if opener := by(e.By); actor.owner() == opener || s.Accounts[actor.Name].knownTo(opener) {
		return refuse("export-alone", opener.Name)
	}
	return nil
}

// CloseExport closes the exports of a slot, and withdraws the requests to open one. It needs no approval.
type CloseExport struct {
	Slot      string `json:"slot"`
	Recipient string `json:"recipient,omitempty"` // its name; empty for all
}

func (c *CloseExport) Kind() string { return exportClose }
func (c *CloseExport) rules() rules { return scriptable(ofSlot(c.Slot), noEffects) }

func (c *CloseExport) describe() (string, string) {
	if c.Recipient == "" {
		return "slot/" + c.Slot, "for all recipients"
	}
	return "slot/" + c.Slot, `for the recipient "` + c.Recipient + `"`
}

func (c *CloseExport) validate() error {
	return check(checkLabel(c.Slot), optional(c.Recipient, About("recipient", checkRecipientName(c.Recipient))))
}

// apply succeeds if nothing is open, unless the command names a recipient: a mistyped name must not look like success.
func (c *CloseExport) apply(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}

	found := false
	closes := func(slot, recipient string) bool {
		named := slot == c.Slot && (c.Recipient == "" || recipient == c.Recipient)
		found = found || named
		return named
	}

	s.dropExports(func(e Export) bool { return closes(e.Slot, e.Recipient) })
	s.withdrawRequests(m, "the export was closed by "+m.Actor.String(), func(a Approval) bool {
		open, opens := a.Asks().(*OpenExport)
		return opens && closes(open.Slot, open.Recipient)
	})

	if !found && c.Recipient != "" {
		return refuse("no-export", c.Slot, c.Recipient)
	}
	return nil
}

// dropExports removes some exports, and returns them in order.
func (s *State) dropExports(which func(Export) bool) (dropped []Export) {
	for _, name := range sorted(s.Exports) {
		if e := s.Exports[name]; which(e) {
			dropped = append(dropped, e)
			s.Exports = orNil(without(s.Exports, name))
		}
	}
	return dropped
}

// endExports closes some exports as a side effect of another command, and records why.
func (s *State) endExports(m Meta, why string, which func(Export) bool) {
	for _, e := range s.dropExports(which) {
		s.record(m, Entry{Act: exportClose, Object: "slot/" + e.Slot, Result: Done, Scope: NewScope(nil, e.Keys...),
			Detail: clipTo("for "+describeRecipient(e.Recipient, e.Fingerprint)+", because "+why, maxText)})
	}
}

// endExpiredExports follows each command. It removes an export once the log has passed its end, so that a clock which is set back does not
// open it again. An export also ends with its slot, so that a new slot of that label inherits none.
func (s *State) endExpiredExports(m Meta) {
	if len(s.Exports) == 0 {
		return
	}

	m.Actor = Actor{Kind: ByNode, Name: m.Node}
	s.endExports(m, "its period has ended", func(e Export) bool { return !m.Time.Before(e.Until) })
	s.endExports(m, "its slot was removed", func(e Export) bool { return s.Slots[e.Slot].Label == "" })
}

// closeExports is the CredentialRule.apply that closes exports.
func closeExports(s *State, in incident) {
	s.endExports(in.Meta, in.why, func(e Export) bool { return in.concerns(by(e.By)) })
}

// exportsBySlot returns the exports of each slot in a form that can be compared.
func (s *State) exportsBySlot() map[string]any {
	slots := map[string]any{}
	for _, e := range s.Exports {
		same := maps.Clone(s.Exports)
		maps.DeleteFunc(same, func(_ string, other Export) bool { return other.Slot != e.Slot })
		slots[e.Slot] = same
	}
	return slots
}
