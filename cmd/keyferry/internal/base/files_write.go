package base

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/sys/files"
	"github.com/spf13/cobra"
)

// A SavedFile is the JSON of a command whose result is a file.
type SavedFile struct {
	File string `json:"file"`
}

// otherFormats are values of -o by which people mean a format, not a file.
var otherFormats = strings.Fields("json table yaml yml csv tsv text txt plain raw wide jsonl ndjson xml toml html pem der")

// FileFlag adds --file to a command that always writes a file. Such commands were released with -o for that, so -o also takes a file
// whose name is not a format.
func (a *App) FileFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "file", "", "`file` to write")
	output := c.Flags().StringP("output", "o", "", "output `format`: table or json")
	check := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		switch {
		case *file == "-":
			return errors.New("this command cannot write to standard output: name a file with --file")
		case *file == "" && slices.Contains(otherFormats, strings.ToLower(*output)) && !IsFormat(*output):
			return fmt.Errorf("-o must be table or json, not %q, and does not change the format of the file. Name the file to write with --file", *output)
		case *file == "" && *output != "" && !IsFormat(*output):
			*file = *output
		case *file == "":
			return errors.New("name the file to write with --file")
		case *output != "":
			a.Format = *output
		}
		return check(c, args)
	}
}

// SaveFile writes the file that an operation returns to path, atomically.
func SaveFile[Q any](ctx context.Context, a *App, op api.Op[Q, api.File], q Q, path string) error {
	return a.WriteWhole(path, func(w io.Writer) error { return CopyFile(ctx, a.Client(), op, q, w) }, nil)
}

// CopyFile writes the file that an operation returns to w.
func CopyFile[Q any](ctx context.Context, c *api.Client, op api.Op[Q, api.File], q Q, w io.Writer) error {
	f, err := op.Call(ctx, c, q)
	if err != nil {
		return err
	}
	defer f.Close()
	n, err := io.Copy(w, f)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("the download was cut off after %d bytes: try again", n)
	}
	return err
}

// WriteWhole writes a file, or the target of a link, atomically. A non-nil check runs before the file gets its final name.
func (a *App) WriteWhole(file string, write func(io.Writer) error, check func(*os.File) error) error {
	target, hardLinked, err := files.Target(file)
	if err != nil {
		return err
	}
	if hardLinked {
		fmt.Fprintf(a.Err, "Warning: %s has other hard links, which keep the old content. Use symbolic links instead.\n", target)
	}

	return files.Replace(target, func(f *os.File) error {
		if err := write(f); err != nil || check == nil {
			return err
		}
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		return check(f)
	})
}
