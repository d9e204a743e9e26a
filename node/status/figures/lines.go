package figures

// Lines has the verdict and the figures of the overview as text for people. The wording may change in any release.
type Lines struct {
	Verdict Line        `json:"verdict"` // Whether the keys are usable and backed up. On an offline machine: whether it can be switched off.
	Nodes   Line        `json:"nodes"`
	Slots   Line        `json:"slots"`
	Keys    Line        `json:"keys"`
	Backups Line        `json:"backups"`
	BySlot  []SlotLines `json:"by_slot"`
}

// A Line is one verdict or figure.
type Line struct {
	Tone string `json:"tone"` // One of ok, mute, warn and bad. mute stands for what is unknown, or intended but not verified.
	Text string `json:"text"`
}

// SlotLines has the figures of one slot.
type SlotLines struct {
	Slot string `json:"slot"` // Its label.
	Keys Line   `json:"keys"`
}

// Lines returns the figures for the API and the command line.
func (c *Cluster) Lines() Lines {
	l := Lines{Verdict: Line{c.Verdict.Tone, c.Verdict.Word}, Nodes: c.NodeFigure().line(), Slots: c.SlotFigure().line(), Keys: c.KeyFigure().line(),
		Backups: c.BackupFigure().line(), BySlot: []SlotLines{}}
	for _, s := range c.Slots {
		l.BySlot = append(l.BySlot, SlotLines{s.Label, s.KeyFigure.line()})
	}
	return l
}

func (f Figure) line() Line { return Line{f.Mark.Tone, f.Text()} }
