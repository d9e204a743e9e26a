package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/api"
)

// saveFile writes the file of an operation to path, completely or not at all.
func saveFile[Q any](ctx context.Context, c *api.Client, op api.Op[Q, api.File], q Q, path string) error {
	return writeWhole(path, func(w io.Writer) error { return copyFile(ctx, c, op, q, w) }, nil)
}

// copyFile writes the file of an operation to w.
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

// writeWhole writes a file and checks it, if there is a check, before it has its name.
func writeWhole(file string, write func(io.Writer) error, check func(io.Reader) error) error {
	tmp, err := os.CreateTemp(filepath.Dir(file), ".keyferry-*")
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name())
	if err = write(tmp); err == nil {
		err = tmp.Sync() // or a crash could leave a part of the file under its name
	}
	if err == nil && check != nil {
		if _, err = tmp.Seek(0, io.SeekStart); err == nil {
			err = check(tmp)
		}
	}
	if cerr := tmp.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return err
	}
	return os.Rename(tmp.Name(), file)
}
