package hsm

import (
	"context"
	"fmt"
	"slices"
)

// A Probe holds the results of a read-only examination of a module. It has no serial numbers, labels or paths, so that
// its owner can send it to others.
type Probe struct {
	Manufacturer string        `json:"manufacturer"`
	Description  string        `json:"description"`
	Version      string        `json:"version"`
	Cryptoki     string        `json:"cryptoki"`
	Maker        *Maker        `json:"maker"`
	Missing      []string      `json:"missing_functions"`
	Tokens       []ProbedToken `json:"tokens"`
	Findings     []Finding     `json:"findings"`
	Tried        []Ability     `json:"tried,omitempty"`  // on a token that the user has named
	Source       string        `json:"source,omitempty"` // of what is known about the device beforehand
	Proxy        bool          `json:"proxy,omitempty"`  // the module is known to be one

	profile  Profile
	indirect bool // see Info
	fatal    FatalSteps
}

// A ProbedToken is a token, or an empty slot for one.
type ProbedToken struct {
	Manufacturer string   `json:"manufacturer"`
	Model        string   `json:"model"`
	Hardware     string   `json:"hardware"`
	Firmware     string   `json:"firmware"`
	Empty        bool     `json:"empty_slot"`
	SerialShared bool     `json:"serial_shared"` // with another token, or it has none
	Twin         bool     `json:"twin"`          // see TokenInfo
	CodeSet      bool     `json:"code_set"`
	CodeToChange bool     `json:"code_to_change"`
	CodeLocked   bool     `json:"code_locked"`
	MinCode      int      `json:"min_code"`
	MaxCode      int      `json:"max_code"`
	Mechanisms   []string `json:"mechanisms"` // numbers in hexadecimal, in order
}

// Probe queries the capabilities of a module in a separate child. It neither opens nor creates a token.
// A function in which the child ends counts as missing.
func (m *Module) Probe(ctx context.Context) (Probe, error) {
	var crashed crashes
	for {
		r, err := m.probeOnce(ctx, crashed.steps)
		if CodeOf(err) == Down && crashed.retry(err) {
			continue
		}
		if err != nil {
			return Probe{}, err
		}
		return r.probe(crashed.steps), nil
	}
}

func (m *Module) probeOnce(ctx context.Context, fatal FatalSteps) (ProbeReply, error) {
	l, end, err := m.apart(ctx)
	if err != nil {
		return ProbeReply{}, err
	}
	defer end()
	return call[ProbeReply](ctx, l, OpProbe, ProbeArgs{fatal}, openDeadline)
}

// probe converts the reply, and omits everything that identifies the module's owner.
func (r ProbeReply) probe(fatal FatalSteps) Probe {
	i := r.Info
	p := Probe{Manufacturer: i.Manufacturer, Description: i.Description, Version: i.Version, Cryptoki: i.Cryptoki,
		Maker: MakerOf(i), Missing: append([]string{}, r.Missing...), Tokens: []ProbedToken{}}
	p.profile = ProfileOf(i)
	p.indirect = i.Indirect
	p.fatal = fatal

	p.Proxy = p.profile.proxied
	p.Source = p.profile.Source
	for _, t := range i.Tokens {
		one := ProbedToken{Manufacturer: t.Manufacturer, Model: t.Model, Hardware: t.Hardware, Firmware: t.Firmware, Empty: !t.Initialized,
			CodeSet: t.CodeSet, CodeToChange: t.CodeToChange, CodeLocked: t.CodeLocked, MinCode: t.MinCode, MaxCode: t.MaxCode}
		for _, other := range i.Tokens {
			if t.Initialized && other.Initialized && other.SlotID != t.SlotID && other.Number == t.Number {
				one.SerialShared = true
				one.Twin = one.Twin || other.Label == t.Label
			}
		}

		one.SerialShared = one.SerialShared || (t.Initialized && t.Number == "")
		numbers := slices.Clone(r.Mechanisms[t.SlotID])
		slices.Sort(numbers)
		for _, n := range numbers {
			one.Mechanisms = append(one.Mechanisms, fmt.Sprintf("0x%X", n))
		}
		p.Tokens = append(p.Tokens, one)
	}

	p.addFindings()
	return p
}

// Try adds the results of a self-test.
func (p *Probe) Try(tried []Ability) {
	p.Tried = tried
	p.addFindings()
}
