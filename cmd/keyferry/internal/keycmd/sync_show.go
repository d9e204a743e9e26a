package keycmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

func syncInspect(a *base.App) *cobra.Command {
	var offline bool
	c := &cobra.Command{
		Use:     "show FILE",
		Aliases: []string{"inspect"},
		Short:   "Show the header of a package, and check its signature",
		Long: `Show who created a package, for which nodes, and until when it can be imported. This node checks
that the sender named in the package has signed it. With --offline no daemon is needed, and the
signature is not checked.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			i, err := inspect(c.Context(), a, args[0], offline)
			if err != nil {
				return err
			}
			if err := a.Print(i, func(row func(...any)) { inspectionTable(i, offline, row) }); err != nil {
				return err
			}
			if !i.Intact {
				return fmt.Errorf("%s is damaged", args[0])
			}
			if !offline && !i.Verified {
				return errors.New(i.Problem)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&offline, "offline", false, "use no daemon, and do not check the signature")
	return c
}

func inspect(ctx context.Context, a *base.App, path string, offline bool) (keysync.Inspection, error) {
	var i keysync.Inspection
	f, _, err := files.OpenSeekable(path)
	if err != nil {
		return i, err
	}
	defer f.Close()
	if !offline {
		return api.InspectPackage.Call(ctx, a.Client(), api.PackageFile{File: f})
	}
	head, err := syncpkg.ReadHead(bufio.NewReader(f))
	if err != nil {
		return i, err
	}
	if _, err := f.Seek(int64(len(head.Raw)), io.SeekStart); err != nil {
		return i, err
	}
	return keysync.Inspection{Header: head.Header, KeyID: head.KeyID, Digest: head.Digest(), Intact: head.CheckBody(f) == nil,
		Problem: "the signature was not checked"}, nil
}

func inspectionTable(i keysync.Inspection, offline bool, row func(...any)) {
	h := i.Header
	row("Package", h.ID)
	row("Slot", h.Slot)
	row("Created by", h.Source+", "+h.Created.UTC().Format(time.RFC3339))
	row("For", strings.Join(h.Receivers, ", "))
	row("Keys", h.Keys)
	row("Expires", h.Expires.UTC().Format(time.RFC3339))
	row("Body", map[bool]string{true: "intact", false: "damaged"}[i.Intact])
	switch {
	case offline:
		row("Signature", "not checked; signed with the key "+i.KeyID)
	case i.Verified:
		row("Signature", "valid: "+i.Signature)
	default:
		row("Signature", "not accepted: "+i.Problem)
	}
}
