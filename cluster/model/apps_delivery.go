package model

import (
	"cmp"
	"regexp"
	"slices"
)

// Delivery is how an application gets the authentication codes of its slots. The codes themselves are
// never here: each node has its own, and hands them out itself.
type Delivery struct {
	Kind  string `json:"kind"`            // DeliverNone (the default), DeliverFile or DeliverStdin
	Owner string `json:"owner,omitempty"` // user name or number of the file's owner; by default the user that Keyferry runs as
	Group string `json:"group,omitempty"` // group name or number of the file; by default that of the owner
	Mode  string `json:"mode,omitempty"`  // permissions of the file: ModeOwner or ModeGroup
	// Manual is whether to also deliver codes that people enter, from the slot's activation until it is closed. Whoever can read
	// them can then use the slot without those people.
	Manual bool `json:"manual,omitempty"`
}

// Ways to deliver codes.
const (
	DeliverNone  = "none"
	DeliverFile  = "file"  // a file for each slot, on a file system in memory (pin-source of RFC 7512)
	DeliverStdin = "stdin" // lines on the standard input of the restart command
)

// Permissions of a file with a code, in octal digits. There is none for everybody.
const (
	ModeOwner = "0400"
	ModeGroup = "0440"
)

// Delivers tells whether codes are delivered.
func (d Delivery) Delivers() bool { return d.Kind == DeliverFile || d.Kind == DeliverStdin }

// principalPattern is what Debian's adduser takes at most, or a number.
var principalPattern = regexp.MustCompile(`^([A-Za-z_][A-Za-z0-9_.-]{0,31}|0|[1-9][0-9]{0,8})$`)

func (d Delivery) Validate(r Restart) error {
	d = d.Filled()
	if err := CheckOneOf("delivery", d.Kind, DeliverNone, DeliverFile, DeliverStdin); err != nil {
		return err
	}
	if d.Kind == DeliverStdin && r.Kind != RestartCommand {
		return Errorf(Invalid, "codes go to the standard input of a restart command only: choose a command, or files")
	}
	if !d.Delivers() && d.Manual {
		return Errorf(Invalid, "codes that people hold can be delivered only where codes are delivered at all: choose a file or standard input")
	}
	if d.Kind != DeliverFile {
		if d.Owner != "" || d.Group != "" || d.Mode != "" {
			return Errorf(Invalid, "owner, group and mode are for codes in files; the delivery is %q", d.Kind)
		}
		return nil
	}
	const rule = "use a user or group name of the node, or a number"
	for what, s := range map[string]string{"owner": d.Owner, "group": d.Group} {
		if s == "" {
			continue
		}
		if err := CheckMatch(what+" of the code file", s, principalPattern, rule); err != nil {
			return err
		}
	}
	return CheckOneOf("mode of the code file", d.Mode, ModeOwner, ModeGroup)
}

// Describe is for the audit trail: who will be able to read codes.
func (d Delivery) Describe() string {
	s := ""
	switch d.Kind {
	case DeliverStdin:
		s = "codes go to its restart command"
	case DeliverFile:
		d = d.Filled()
		s = "codes go to files of " + cmp.Or(d.Owner, "the daemon's user") + ", group " + cmp.Or(d.Group, "of that user") + ", mode " + d.Mode
	}
	if d.Manual {
		s += ", those that people hold too"
	}
	return s
}

// Filled is d with its defaults spelled out.
func (d Delivery) Filled() Delivery {
	if d.Kind == "" {
		d.Kind = DeliverNone
	}
	if d.Kind == DeliverFile && d.Mode == "" {
		d.Mode = ModeOwner
	}
	return d
}

func (a App) GetsCodes(label string) bool {
	return a.Delivery.Delivers() && slices.Contains(a.Slots, label)
}

// GetsCodeOf reports whether the application gets the code of a token in a slot.
func (a App) GetsCodeOf(label string, seat Seat) bool {
	return a.GetsCodes(label) && a.On(seat.Node) && (seat.Mode == Generated || a.Delivery.Manual)
}

// UnnamedApp stands in Seat.KnownTo for an application that ceased to get the code before such names were recorded.
const UnnamedApp = "*"

// AwaitsNewCode reports whether the token's node is to replace its code, because an application has lost the slot. It does not for
// UnnamedApp, since programs that worked before an upgrade may depend on that code.
func (s Seat) AwaitsNewCode() bool {
	return s.Mode == Generated && slices.ContainsFunc(s.KnownTo.Items(), func(name string) bool { return name != UnnamedApp })
}

// WithoutFormerApps returns the new version of a token, with an empty KnownTo if its code was changed after the last delivery had ended.
func (s Slot) WithoutFormerApps(seat Seat) Seat {
	if seat.CodeSince.After(s.Seats[seat.Node].CodeSince) && seat.CodeSince.After(s.DeliveryEnded) {
		seat.KnownTo = List[string]{}
	}
	return seat
}
