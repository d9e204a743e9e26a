package base

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/spf13/cobra"
)

// A SavedFile is the JSON of a command whose result is a file.
type SavedFile struct {
	File string `json:"file"`
}

// FileUsage is the help of --file for a file that a command writes.
const FileUsage = "`file` to write, or - for standard output"

// ErrNoFile refuses a command that writes a file, and lacks --file.
var ErrNoFile = errors.New("name the file to write with --file")

// FileFlag adds --file to a command that always writes a file.
func FileFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "file", "", FileUsage)
	check := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		if *file == "" {
			return ErrNoFile
		}
		return check(c, args)
	}
}

// SaveFile writes the file that an operation returns to path.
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

// WriteWhole saves a file that a user has named. Only its owner can read a new one. A non-nil check can read the content, and refuse it
// before the file gets any of it.
func (a *App) WriteWhole(file string, write func(io.Writer) error, check func(*os.File) error) error {
	o := a.Output(file)
	o.Precious = true
	return files.Save(o, func(f *os.File) error {
		if err := write(f); err != nil || check == nil {
			return err
		}
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		return check(f)
	})
}

// Output describes a private file for files.Save. If that file is standard output, the command prints nothing else there from now on.
func (a *App) Output(file string) files.Output {
	o := files.Output{Path: file, Mode: 0o600, Stdout: a.Stdout, Warn: func(text string) { a.Note("Warning: " + text) }}
	if !files.IsStdout(file) {
		return o
	}

	a.Out = a.Err
	a.Answered = true
	if a.writesToTerminal() {
		o.Stdout = textOnly{a.Stdout}
	}
	return o
}

// textOnly keeps an archive from a terminal, as tar and gzip do.
type textOnly struct{ terminal io.Writer }

func (t textOnly) Write(b []byte) (int, error) {
	if bytes.IndexByte(b, 0) >= 0 {
		return 0, errors.New("this file is not text, and standard output is a terminal: redirect it, or name a file")
	}
	return t.terminal.Write(b)
}

// RefuseRoot keeps root from creating objects in the SoftHSM or NSS tokens of another user, such as those of the daemon.
func RefuseRoot(module hsm.Config) error {
	dir := module.Folder()
	return files.RefuseRoot(dir, "the token directory "+dir)
}
