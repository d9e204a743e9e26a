// Package flaghelp lists flags for the help of a command.
package flaghelp

import "github.com/spf13/pflag"

// Usages is FlagUsages, but shows a switch as --yes instead of --yes[=true|false].
func Usages(flags *pflag.FlagSet) string {
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.VisitAll(func(f *pflag.Flag) {
		plain := *f
		if f.Value.Type() == "bool" {
			plain.Value = struct{ pflag.Value }{f.Value} // hides IsBoolFlag
		}
		shown.AddFlag(&plain)
	})
	return shown.FlagUsages()
}
