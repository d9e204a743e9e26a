package world

import "strconv"

// A Target is a step with its arguments looked up.
type Target struct {
	Step
	M *Machine // nil if the node is not a member
	K *Key
}

// A Step is one action with its arguments. It names things independently of other steps, so that a history can be shortened.
type Step struct {
	Action string
	Node   string // or several, separated by commas
	Slot   string
	Client string
	Key    int    // the number of an existing key
	Fresh  int    // a number that no other step has: that of a new key, part of a new name, or the seed of a choice
	How    string // a variant of the action
}

// String returns the step in the form that explore.parseHistory reads.
func (s Step) String() string {
	line := s.Action
	for _, f := range [][2]string{{"node", s.Node}, {"slot", s.Slot}, {"client", s.Client},
		{"key", strconv.Itoa(s.Key)}, {"new", strconv.Itoa(s.Fresh)}, {"how", s.How}} {
		if f[1] != "" && f[1] != "0" {
			line += " " + f[0] + "=" + f[1]
		}
	}
	return line
}
