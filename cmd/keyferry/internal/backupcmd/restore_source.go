package backupcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
)

// This file notices a wrong source before somebody fetches and types the recovery code. What it cannot tell is left to the node.

// checkBackupFile refuses a file that is no backup. f is nil for a stored backup.
func checkBackupFile(f *os.File) error {
	if f == nil {
		return nil
	}

	info, err := f.Stat()
	position, _ := f.Seek(0, io.SeekCurrent)
	if err != nil || !info.Mode().IsRegular() || position != 0 { // a pipe can be read only once
		return nil
	}

	// A manifest in the known format may have fields that only a newer node knows.
	manifest, err := backup.Peek(f, info.Size())
	if err != nil && manifest.Format == "" {
		return &api.Error{Code: api.Refused, Message: err.Error()}
	}
	return nil
}

// checkDestination refuses a name that is no destination of the node. name is empty for a file.
func checkDestination(ctx context.Context, a *base.App, name string) error {
	if name == "" {
		return nil
	}

	v, err := api.ListDestinations.Call(ctx, a.Client(), api.None{})
	var names []string
	for _, d := range v.Added {
		names = append(names, d.Name)
	}
	for _, d := range v.Fixed {
		names = append(names, d.Name)
	}
	if err != nil || slices.Contains(names, name) {
		return nil
	}

	files, err := api.ListBackupFiles.Call(ctx, a.Client(), api.Page{}) // only these show the built-in destination
	for _, f := range files {
		names = append(names, f.Target)
	}
	if err != nil || slices.Contains(names, name) {
		return nil
	}

	known := "none"
	if len(names) > 0 {
		known = text.And(slices.Compact(slices.Sorted(slices.Values(names))))
	}
	return &api.Error{Code: api.Refused, Message: fmt.Sprintf("this node has no destination for backups with the name %q: it has %s", name, known)}
}
