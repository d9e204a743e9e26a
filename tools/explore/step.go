package explore

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// parseHistory reads one step from each line. Text after # is a comment.
func parseHistory(text string) (steps []world.Step, err error) {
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

func parseStep(fields []string) (s world.Step, err error) {
	if s.Action = fields[0]; actionNamed(s.Action) == nil {
		return s, fmt.Errorf("unknown action %s", s.Action)
	}

	for _, f := range fields[1:] {
		switch name, value, _ := strings.Cut(f, "="); name {
		case "node":
			s.Node = value
		case "slot":
			s.Slot = value
		case "client":
			s.Client = value
		case "key":
			s.Key, err = strconv.Atoi(value)
		case "new":
			s.Fresh, err = strconv.Atoi(value)
		case "how":
			s.How = value
		default:
			err = fmt.Errorf("unknown argument %s", name)
		}
		if err != nil {
			return s, err
		}
	}

	return s, nil
}
