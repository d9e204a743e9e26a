package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/sys/files"
)

// saveFile writes the file that an operation returns to path, atomically.
func saveFile[Q any](ctx context.Context, c *api.Client, op api.Op[Q, api.File], q Q, path string) error {
	return writeWhole(path, func(w io.Writer) error { return copyFile(ctx, c, op, q, w) }, nil)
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

// writeWhole writes a file atomically. A non-nil check runs before the file gets its final name.
func writeWhole(file string, write func(io.Writer) error, check func(*os.File) error) error {
	return files.Replace(file, func(f *os.File) error {
		if err := write(f); err != nil || check == nil {
			return err
		}
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		return check(f)
	})
}
