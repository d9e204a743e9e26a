package explore

import (
	"fmt"
	"strconv"
	"strings"
)

// A step is one action with its arguments. It names things independently of other steps, so that a history can be shortened.
type step struct {
	action string
	node   string // or several, separated by commas
	slot   string
	client string
	key    int    // the number of an existing key
	fresh  int    // a number that no other step has: that of a new key, part of a new name, or the seed of a choice
	how    string // a variant of the action
}

// String returns the step in the form that parseHistory reads.
func (s step) String() string {
	line := s.action
	for _, f := range [][2]string{{"node", s.node}, {"slot", s.slot}, {"client", s.client},
		{"key", strconv.Itoa(s.key)}, {"new", strconv.Itoa(s.fresh)}, {"how", s.how}} {
		if f[1] != "" && f[1] != "0" {
			line += " " + f[0] + "=" + f[1]
		}
	}
	return line
}

// parseHistory reads one step from each line. Text after # is a comment.
func parseHistory(text string) (steps []step, err error) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		if fields := strings.Fields(line); len(fields) > 0 {
			s, err := parseStep(fields)
			if err != nil {
				return nil, fmt.Errorf("%q: %w", strings.TrimSpace(line), err)
			}
			steps = append(steps, s)
		}
	}
	return steps, nil
}

func parseStep(fields []string) (s step, err error) {
	if s.action = fields[0]; actionNamed(s.action) == nil {
		return s, fmt.Errorf("unknown action %s", s.action)
	}

	for _, f := range fields[1:] {
		switch name, value, _ := strings.Cut(f, "="); name {
		case "node":
			s.node = value
		case "slot":
			s.slot = value
		case "client":
			s.client = value
		case "key":
			s.key, err = strconv.Atoi(value)
		case "new":
			s.fresh, err = strconv.Atoi(value)
		case "how":
			s.how = value
		default:
			err = fmt.Errorf("unknown argument %s", name)
		}
		if err != nil {
			return s, err
		}
	}

	return s, nil
}
