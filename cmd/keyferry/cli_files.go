package main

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

// A savedFile is the JSON of a command whose result is a file.
type savedFile struct {
	File string `json:"file"`
}

// otherFormats are values of -o by which people mean a format, not a file.
var otherFormats = strings.Fields("json table yaml yml csv tsv text txt plain raw wide jsonl ndjson xml toml html pem der")

// fileFlag adds --file to a command that always writes a file. Such commands were released with -o for that, so -o also takes a file
// whose name is not a format.
func (a *app) fileFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "file", "", "`file` to write")
	output := c.Flags().StringP("output", "o", "", "output `format`: table or json")
	check := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		switch {
		case *file == "-":
			return errors.New("this command cannot write to standard output: name a file with --file")
		case *file == "" && slices.Contains(otherFormats, strings.ToLower(*output)) && !isFormat(*output):
			return fmt.Errorf("-o must be table or json, not %q, and does not change the format of the file. Name the file to write with --file", *output)
		case *file == "" && *output != "" && !isFormat(*output):
			*file = *output
		case *file == "":
			return errors.New("name the file to write with --file")
		case *output != "":
			a.format = *output
		}
		return check(c, args)
	}
}

// publicFileFlag adds --file to a command that otherwise prints a certificate or a request.
func publicFileFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "file", "", "write it to this `file` instead of standard output")
}

// savePublic writes content that has no secret to a file. Without one, it writes to standard output, even with -o json.
func (a *app) savePublic(file string, content []byte) error {
	if file == "" || file == "-" {
		a.answered = true
		_, err := a.stdout.Write(content)
		return err
	}
	if err := a.writeWhole(file, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}, func(f *os.File) error { return f.Chmod(0o644) }); err != nil {
		return err
	}
	a.result = savedFile{file}
	return nil
}

// download writes the file that an operation returns to path, as the result of the command.
func download[Q any](ctx context.Context, a *app, op api.Op[Q, api.File], q Q, path string) error {
	err := saveFile(ctx, a, op, q, path)
	if err == nil {
		a.result = savedFile{path}
	}
	return err
}

// saveFile writes the file that an operation returns to path, atomically.
func saveFile[Q any](ctx context.Context, a *app, op api.Op[Q, api.File], q Q, path string) error {
	return a.writeWhole(path, func(w io.Writer) error { return copyFile(ctx, a.client(), op, q, w) }, nil)
}

func copyFile[Q any](ctx context.Context, c *api.Client, op api.Op[Q, api.File], q Q, w io.Writer) error {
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

// writeWhole writes a file, or the target of a link, atomically. A non-nil check runs before the file gets its final name.
func (a *app) writeWhole(file string, write func(io.Writer) error, check func(*os.File) error) error {
	target, hardLinked, err := files.Target(file)
	if err != nil {
		return err
	}
	if hardLinked {
		fmt.Fprintf(a.err, "Warning: %s has other hard links, which keep the old content. Use symbolic links instead.\n", target)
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
