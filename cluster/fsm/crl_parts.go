package fsm

import "slices"

// A long revocation list does not fit into one Raft log entry. So the node that signs or imports it first sends parts of it with
// StageCRL. The final StoreCRL or ImportCRL joins the parts and applies them all at once.

const (
	partSize    = 256 << 10 // bytes of DER
	partEntries = 2000      // revocations, of at most 200 bytes each
	maxParts    = 200       // of all running acts; the longest import has about 40
)

// A CRLPart is a piece of a StoreCRL or an ImportCRL. It is kept until its act ends.
type CRLPart struct {
	Act     string       `json:"act"` // the ID of the act
	DER     []byte       `json:"der,omitempty"`
	Entries []Revocation `json:"entries,omitempty"`
	Changes []Revocation `json:"changes,omitempty"`
}

// StageCRL adds a part to State.CRLParts.
type StageCRL struct {
	Of   CRLRef  `json:"of"`
	Part CRLPart `json:"part"`
}

func (c *StageCRL) Kind() string               { return "crl.stage" }
func (c *StageCRL) rules() rules               { return report(naming(c.Of.Slot, c.Of.Key)) }
func (c *StageCRL) describe() (string, string) { return c.Of.about("a part of a list") }

func (c *StageCRL) validate() error {
	return check(c.Of.validate(), checkToken("act id", c.Part.Act), checkEach(c.Part.Entries, Revocation.validate), checkEach(c.Part.Changes, validateChange))
}

func (c *StageCRL) apply(s *State, m Meta) error {
	name := ActSignCRL
	if s.Acts[c.Part.Act].Act == ActImportCRL {
		name = ActImportCRL
	}
	if _, err := s.actOn(c.Of, c.Part.Act, name, m.Node); err != nil {
		return err
	}
	s.dropParts()
	if len(s.CRLParts) >= maxParts {
		return refuse("crl-busy")
	}
	s.CRLParts = append(slices.Clip(s.CRLParts), c.Part)
	return nil
}

// dropParts forgets the parts of acts that have ended.
func (s *State) dropParts() {
	var kept []CRLPart
	for _, p := range s.CRLParts {
		if _, runs := s.Acts[p.Act]; runs {
			kept = append(kept, p)
		}
	}
	s.CRLParts = kept
}

// joined returns the staged parts of an act and its last part as one. It refuses if the number of staged parts differs from staged, or if
// the whole is too large or out of order.
func (s *State) joined(staged int, last CRLPart) (all CRLPart, err error) {
	if staged == 0 {
		return last, nil
	}
	for _, p := range append(slices.Clip(s.CRLParts), last) {
		if p.Act == last.Act {
			staged--
			all.DER, all.Entries, all.Changes = append(all.DER, p.DER...), append(all.Entries, p.Entries...), append(all.Changes, p.Changes...)
		}
	}
	if staged != -1 || len(all.DER) > MaxCRLSize || !inOrder(all.Entries) || !inOrder(all.Changes) {
		return all, refuse("crl-changed")
	}
	return all, nil
}

// splitCRL divides p into commands that stage parts of it, and the rest, which the final command carries.
func splitCRL(of CRLRef, p CRLPart) (staged []Command, last CRLPart) {
	stage := func(part CRLPart) {
		part.Act = p.Act
		staged = append(staged, &StageCRL{of, part})
	}

	for ; len(p.DER) > partSize; p.DER = p.DER[partSize:] {
		stage(CRLPart{DER: p.DER[:partSize]})
	}

	if len(p.Entries)+len(p.Changes) > partEntries {
		for entries := range slices.Chunk(p.Entries, partEntries) {
			stage(CRLPart{Entries: entries})
		}
		for changes := range slices.Chunk(p.Changes, partEntries) {
			stage(CRLPart{Changes: changes})
		}
		p.Entries = nil
		p.Changes = nil
	}

	return staged, p
}

// InParts returns commands that each fit into a log entry, and in their order have the effect of c.
func (c StoreCRL) InParts() []Command {
	staged, last := splitCRL(c.Of, CRLPart{Act: c.Act, DER: c.List.DER})
	c.List.DER = last.DER
	c.Staged = len(staged)
	return append(staged, &c)
}

// InParts returns commands that each fit into a log entry, and in their order have the effect of c.
func (c ImportCRL) InParts() []Command {
	staged, last := splitCRL(c.Of, CRLPart{c.Act, c.List.DER, c.Entries, c.Changes})
	c.List.DER = last.DER
	c.Entries = last.Entries
	c.Changes = last.Changes
	c.Staged = len(staged)
	return append(staged, &c)
}
