package base

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestJSONIsAloneOnStandardOutput(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		run  func(*App) error
		want string
	}{
		"no result":             {func(*App) error { return nil }, "{}\n"},
		"two results":           {func(a *App) error { return errors.Join(a.Print(1, nil), a.Print(2, nil)) }, "2\n"},
		"an error":              {func(*App) error { return io.EOF }, ""},
		"a result and an error": {func(a *App) error { return errors.Join(a.Print(1, nil), io.EOF) }, "1\n"},
	} {
		var out, errs bytes.Buffer
		a := New(nil, &out, &errs, "test")
		a.Format = FormatJSON
		err := a.WithOutput(func(*cobra.Command, []string) error {
			io.WriteString(a.Out, "a sentence")
			return c.run(a)
		})(nil, nil)
		if out.String() != c.want || errs.String() != "a sentence" || (err != nil) != strings.Contains(name, "error") {
			t.Errorf("%s: %q and %q, %v", name, &out, &errs, err)
		}
	}
}
