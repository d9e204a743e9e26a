package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A placeholder stands for an argument in the usage line of a command, such as SLOT, KEY... or on|off.
type placeholder struct {
	name    string
	repeats bool
}

var placeholderPattern = regexp.MustCompile(`^[\[({]?(\w[\w|:-]*)(\.\.\.)?\]?$`)

// placeholders returns the arguments of a command, which its usage line has before any flag.
func placeholders(c *cobra.Command) (list []placeholder) {
	for _, word := range strings.Fields(c.Use)[1:] {
		m := placeholderPattern.FindStringSubmatch(word)
		if m == nil {
			break
		}
		list = append(list, placeholder{m[1], m[2] != ""})
	}
	return list
}

// eitherWay lists the arguments that can also be given as the flag of the same name.
var eitherWay = []string{"SLOT", "KEY", "NODE", "FILE", "LABEL"}

// bindArguments lets users name slots, keys, nodes and files in the same way in all commands: as an argument, or with a flag. If the command
// declares the flag itself, a value that is given as an argument is moved into that flag. Otherwise the command gets a hidden flag, whose
// value is inserted among the arguments. The returned function does this conversion. It must be called before the command runs, which then
// gets the converted arguments.
func bindArguments(c *cobra.Command) func(args []string) ([]string, error) {
	list := placeholders(c)
	flags := make([]*pflag.Flag, len(list)) // the flag that can stand for each placeholder, or nil
	given := make([]*[]string, len(list))   // the values of hidden flags
	for i, p := range list {
		name := strings.ToLower(p.name)
		if !slices.Contains(eitherWay, p.name) {
			continue
		}
		if c.Flags().Lookup(name) == nil {
			given[i] = c.Flags().StringArray(name, nil, "the same as the argument `"+name+"`")
			c.Flags().Lookup(name).Hidden = true
		}
		flags[i] = c.Flags().Lookup(name)
	}

	var bound []string // the converted arguments
	for _, run := range []*base.RunFunc{&c.PreRunE, &c.RunE} {
		if inner := *run; inner != nil {
			*run = func(c *cobra.Command, _ []string) error { return inner(c, bound) }
		}
	}

	return func(args []string) ([]string, error) {
		bound = nil
		for i, p := range list {
			n := min(1, len(args))
			if p.repeats {
				n = len(args)
			}

			switch f := flags[i]; {
			case f != nil && f.Changed && given[i] != nil: // given as a hidden flag, which becomes an argument
				if len(*given[i]) > 1 && !p.repeats {
					return nil, base.UsageError("--%s can be given only once", f.Name)
				}
				bound = append(bound, *given[i]...)
				continue
			case f != nil && f.Changed: // given as the command's own flag, so it takes no argument
				continue
			case f != nil && given[i] == nil: // given as an argument, but the command reads its own flag
				for _, value := range args[:n] {
					if err := c.Flags().Set(f.Name, value); err != nil {
						return nil, err
					}
				}
			default:
				bound = append(bound, args[:n]...)
			}

			args = args[n:]
		}

		bound = append(bound, args...)
		return bound, nil
	}
}
