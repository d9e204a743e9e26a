package commands

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// A long revocation list does not fit into one Raft log entry. So the node that signs or imports it first sends parts of it with
// StageCRL. The final StoreCRL or ImportCRL joins the parts and applies them all at once.

const (
	partSize    = 256 << 10 // bytes of DER
	partEntries = 2000      // revocations, of at most 200 bytes each
	MaxParts    = 200       // of all running acts; the longest import has about 40
)

// StageCRL adds a part to State.CRLParts.
type StageCRL struct {
	Of   model.CRLRef  `json:"of"`
	Part model.CRLPart `json:"part"`
}

func (c *StageCRL) Kind() string               { return "crl.stage" }
func (c *StageCRL) Describe() (string, string) { return c.Of.About("a part of a list") }

func (c *StageCRL) Validate() error {
	return model.Check(
		c.Of.Validate(),
		model.CheckToken("act id", c.Part.Act),
		model.CheckEach(c.Part.Entries, model.Revocation.Validate),
		model.CheckEach(c.Part.Changes, validateChange),
	)
}

// splitCRL divides p into commands that stage parts of it, and the rest, which the final command carries.
func splitCRL(of model.CRLRef, p model.CRLPart) (staged []Command, last model.CRLPart) {
	stage := func(part model.CRLPart) {
		part.Act = p.Act
		staged = append(staged, &StageCRL{of, part})
	}

	for ; len(p.DER) > partSize; p.DER = p.DER[partSize:] {
		stage(model.CRLPart{DER: p.DER[:partSize]})
	}

	if len(p.Entries)+len(p.Changes) > partEntries {
		for entries := range slices.Chunk(p.Entries, partEntries) {
			stage(model.CRLPart{Entries: entries})
		}
		for changes := range slices.Chunk(p.Changes, partEntries) {
			stage(model.CRLPart{Changes: changes})
		}
		p.Entries = nil
		p.Changes = nil
	}

	return staged, p
}

// StoreInParts returns commands that each fit into a log entry, and in their order have the effect of c.
func (c StoreCRL) StoreInParts() []Command {
	staged, last := splitCRL(c.Of, model.CRLPart{Act: c.Act, DER: c.List.DER})
	c.List.DER = last.DER
	c.Staged = len(staged)
	return append(staged, &c)
}

// ImportInParts returns commands that each fit into a log entry, and in their order have the effect of c.
func (c ImportCRL) ImportInParts() []Command {
	staged, last := splitCRL(c.Of, model.CRLPart{Act: c.Act, DER: c.List.DER, Entries: c.Entries, Changes: c.Changes})
	c.List.DER = last.DER
	c.Entries = last.Entries
	c.Changes = last.Changes
	c.Staged = len(staged)
	return append(staged, &c)
}
