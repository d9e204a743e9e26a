package base

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Input returns the reader for the lines of standard input.
func (a *App) Input() *secrets.Reader {
	in := secrets.NewReader(a.In)
	if _, taken := a.In.(fileOnInput); !taken && !in.IsTerminal() { // the reader of a pipe remembers its encoding
		a.In = in
	}
	return in
}

// WithInput keeps a command that reads a file from standard input from taking a line of that file for a secret. It asks on the terminal
// instead.
func (a *App) WithInput(run RunFunc) RunFunc {
	return func(c *cobra.Command, args []string) error {
		if !a.IsTerminal() && namesStdin(c, args) {
			a.In = fileOnInput{}
		}
		return a.explainWrongCode(run(c, args))
	}
}

// namesStdin reports whether a file argument or a flag of a command is standard input.
func namesStdin(c *cobra.Command, args []string) bool {
	named := strings.Contains(c.Use, "FILE") && slices.ContainsFunc(args, files.IsStdin)
	c.Flags().Visit(func(f *pflag.Flag) {
		kind, _ := pflag.UnquoteUsage(f)
		value := strings.Trim(f.Value.String(), "[]") // of a flag that can be repeated
		written := value == "-" && slices.Contains([]string{"file", "result-file"}, f.Name)
		named = named || (kind == "file" && files.IsStdin(value) && !written)
	})
	return named
}

// fileOnInput takes the place of a standard input that has a file.
type fileOnInput struct{}

var errFileOnInput = errors.New(`standard input has a file, and there is no terminal to ask on: name the file, or pass it as "<(COMMAND)"`)

func (fileOnInput) Read([]byte) (int, error) { return 0, errFileOnInput }

// explainWrongCode names what people cannot see in a code that a token has refused. Trying another form would cost the token an attempt.
func (a *App) explainWrongCode(err error) error {
	refusal, refused := errors.AsType[*api.Error](err)
	if !refused || refusal.Reason != acts.WrongCode {
		return err
	}

	if a.padded {
		return fmt.Errorf("%w\n%s", err, words.PaddedCode)
	}
	return err
}
