package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// Nothing takes an exported key back, so the record of an export is never removed. It belongs to the key's fingerprint, not to a slot or
// token, and so also applies after the key was destroyed and imported again, and in each other slot.

// maxExported limits the records. When it is reached, exports are refused: evicting a record would hide a recipient.
const maxExported = 20_000

// An Exported records that a recipient has a key, or may have it.
type Exported struct {
	Key         string    `json:"key"`                   // fingerprint
	Label       string    `json:"label"`                 // of the key at that time
	Slot        string    `json:"slot"`                  // from which it was exported, or into which it was restored; empty if that is hidden
	Recipient   string    `json:"recipient"`             // the name that the security officer has given the other system
	Fingerprint string    `json:"recipient_fingerprint"` // the SHA-256 of the recipient's public key
	Time        time.Time `json:"time"`                  // of the first success, or else of the first attempt or the opening
	By          string    `json:"by,omitempty"`
	Result      string    `json:"result"` // "done", "started" if none is known to have succeeded, or "unknown" if records were lost while it was open
}

// ExportUnknown is the result of an export that was open when the cluster lost a part of its history.
const ExportUnknown = "unknown"

// exportResults are the results of a record, from the least to the most certain.
var exportResults = []string{ExportUnknown, Started, Done}

func (e Exported) name() string { return exportedName(e.Key, e.Fingerprint) }

func exportedName(key, recipient string) string { return key + " " + recipient }

func (e Exported) validate() error {
	return check(checkFingerprint(e.Key), checkBlob("key label", e.Label, maxKeyLabel), checkLabel(e.Slot), checkRecipientName(e.Recipient),
		checkHash("fingerprint of the recipient", e.Fingerprint), checkInstant("time of the export", e.Time), checkText("exporter", e.By, maxText),
		checkOneOf("result of the export", e.Result, exportResults...))
}

// AddsTo reports whether s lacks the record, or has a less certain one.
func (e Exported) AddsTo(s *State) bool {
	return slices.Index(exportResults, e.Result) > slices.Index(exportResults, s.Exported[e.name()].Result)
}

// In returns the record for a slot that gets the key from a backup. A record of another slot says nothing about that one, which may
// have been isolated.
func (e Exported) In(slot string) Exported {
	if e.Slot != slot {
		e.Slot = slot
		e.Label = ""
		e.By = ""
	}
	return e
}

// MaxAdopted keeps an AdoptExported within MaxCommand, even if JSON escapes each character of its texts.
const MaxAdopted = 150

// AdoptExported adds the records that keys from a backup bring with them. A node sends them during the act of the restore, before it
// records the package, so that no key arrives without them. Those of a large slot do not fit in one command.
type AdoptExported struct {
	Slot     string     `json:"slot"`
	Exported []Exported `json:"exported"`
}

func (c *AdoptExported) Kind() string               { return exportAdopt }
func (c *AdoptExported) rules() rules               { return report(naming(c.Slot)) }
func (c *AdoptExported) describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *AdoptExported) validate() error {
	if slices.ContainsFunc(c.Exported, func(e Exported) bool { return e.Slot != c.Slot }) {
		return Errorf(Invalid, "the record of an export names another slot than the one that is restored")
	}
	return check(checkLabel(c.Slot), checkRange("number of exports", len(c.Exported), 0, MaxAdopted), checkEach(c.Exported, Exported.validate))
}

func (c *AdoptExported) apply(s *State, m Meta) error {
	restores := func(a Act) bool { return a.Act == backupRestore && a.Node == m.Node && a.Object == "slot/"+c.Slot }
	if !slices.ContainsFunc(slices.Collect(maps.Values(s.Acts)), restores) {
		return refuse("export-adopt", c.Slot)
	}

	for _, e := range c.Exported {
		if err := s.checkRoomToExport(e.Key, e.Fingerprint); err != nil {
			return err
		}
		s.putExported(e)
	}
	return nil
}

// ExportedKeys returns the records of a key, or those of all keys if the fingerprint is empty. The oldest is first.
func ExportedKeys(s *State, fingerprint string) []Exported {
	list := []Exported{}
	for _, e := range s.Exported {
		if fingerprint == "" || e.Key == fingerprint {
			list = append(list, e)
		}
	}

	slices.SortFunc(list, func(a, b Exported) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.name(), b.name())) })
	return list
}

func (s *State) checkRoomToExport(key, recipient string) error {
	if _, recorded := s.Exported[exportedName(key, recipient)]; !recorded && len(s.Exported) >= maxExported {
		return refuse("exported-full", len(s.Exported))
	}
	return nil
}

func (s *State) putExported(e Exported) {
	if e.AddsTo(s) {
		s.Exported = with(s.Exported, e.name(), e)
	}
}

func (s *State) newExported(e Export, fp string) Exported {
	return Exported{Key: fp, Label: s.LastKnown(e.Slot, "", fp).Label, Slot: e.Slot, Recipient: e.Recipient, Fingerprint: e.Fingerprint}
}

// beginExport records an export before it runs, and returns the name of the record. A failure does not remove it, because the wrapped key
// may have left the HSM by then.
func (s *State) beginExport(c *BeginAct, m Meta) string {
	record := s.newExported(s.Exports[exportName(c.Slot, c.Recipient)], c.Keys.Items()[0].Fingerprint)
	record.Time = m.Time
	record.By = m.Actor.String()
	record.Result = Started
	s.putExported(record)
	return record.name()
}

// finishExport records the success of an act of export. The first attempt may have been in another slot with the key.
func (s *State) finishExport(act Act, result string) {
	if record, exports := s.Exported[act.Exports]; exports && result == Done {
		record.Slot = strings.TrimPrefix(act.Object, "slot/")
		record.Label = cmp.Or(s.LastKnown(record.Slot, "", record.Key).Label, record.Label)
		record.Time = act.Started
		record.By = act.Actor.String()
		record.Result = Done
		s.putExported(record)
	}
}

// doubtExports is the CredentialRule.apply for an event that loses a part of the history. It closes the exports, and records that their
// keys may have been exported in that part.
func doubtExports(s *State, in incident) {
	s.recordOpenExports()
	closeExports(s, in)
}

// ExportedAfterLoss returns the records of exports that a restore of s would have.
func ExportedAfterLoss(s *State) []Exported {
	lost := *s
	lost.recordOpenExports()
	return ExportedKeys(&lost, "")
}

func (s *State) recordOpenExports() {
	for _, name := range sorted(s.Exports) {
		e := s.Exports[name]
		for _, fp := range e.Keys {
			record := s.newExported(e, fp)
			record.Time = e.Opened
			record.Result = ExportUnknown
			s.putExported(record)
		}
	}
}

func (e Export) grant() access.Grant {
	return access.Grant{Way: access.Export, Name: e.Recipient, Slot: e.Slot, Recipient: e.Fingerprint, Terms: e.Fingerprint, Until: e.Until}
}

func (e Exported) grant() access.Grant {
	return access.Grant{Way: access.Exported, Name: e.Recipient, Slot: e.Slot, Recipient: e.Fingerprint, Unconfirmed: e.Result != Done}
}

// exportGrants returns the recipients of some keys, and those for whom an export of one of them is open. Each grant lists its keys.
func (s *State) exportGrants(which func(slot, fp string) bool) (grants []access.Grant) {
	add := func(g access.Grant, fp string) {
		if !which(g.Slot, fp) {
			return
		}

		i := slices.IndexFunc(grants, func(other access.Grant) bool {
			return other.Way == g.Way && other.Slot == g.Slot && other.Name == g.Name && other.Recipient == g.Recipient && other.Unconfirmed == g.Unconfirmed
		})
		if i < 0 {
			i = len(grants)
			grants = append(grants, g)
		}
		grants[i].Keys = append(grants[i].Keys, fp)
	}

	for _, e := range ExportedKeys(s, "") {
		add(e.grant(), e.Key)
	}
	for _, name := range sorted(s.Exports) {
		for _, fp := range s.Exports[name].Keys {
			add(s.Exports[name].grant(), fp)
		}
	}
	return grants
}

// slotExportGrants is exportGrants for the keys that a slot has or had.
func (s *State) slotExportGrants(slot Slot) []access.Grant {
	return s.exportGrants(func(from, fp string) bool { return from == slot.Label || s.knows(slot, fp) })
}

// hideExported marks the records that a view lacks: those of a hidden slot, unless a visible slot has the same key.
func (s *State) hideExported(h access.Hidden) {
	for _, e := range s.Exported {
		if h.Slot(e.Slot) {
			shown := func(slot Slot) bool { return !h.Slot(slot.Label) && s.knows(slot, e.Key) }
			h.Objects["exported/"+e.name()] = !slices.ContainsFunc(s.allSlots(), shown)
		}
	}
}

// Conceal hides the record of an export from a hidden slot. If a visible slot has the key too, the record stays, without what it says about
// the hidden slot.
func (e Exported) Conceal(h access.Hidden) (Exported, bool) {
	if !h.Slot(e.Slot) {
		return e, true
	}

	hidden, decided := h.Objects["exported/"+e.name()]
	e.Slot = ""
	e.Label = ""
	e.By = ""
	return e, decided && !hidden
}
