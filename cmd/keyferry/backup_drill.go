package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

// A backupSource is where a backup is: a file on this machine, or one that the node stores.
type backupSource struct {
	file   *os.File
	stored string   // destination and name
	copies []string // of that backup in other destinations
}

// backupAt finds a backup: a file here or, with a place, one that the node stores there.
func backupAt(name, place string) (backupSource, error) {
	if place != "" {
		return backupSource{stored: place + "/" + name}, nil
	}
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		return backupSource{}, fmt.Errorf("%s is a folder: pack it with \"tar -cf backup.tar FOLDER\", and use that file", name)
	}
	f, err := os.Open(name)
	return backupSource{file: f}, err
}

func (s backupSource) close() {
	if s.file != nil {
		s.file.Close()
	}
}

// sendBackup sends a backup and its recovery code to the daemon, and reads the answer.
func sendBackup(ctx context.Context, c *api.Client, path string, s backupSource, code []byte, slots []string, answer any) error {
	out, in := io.Pipe()
	form := multipart.NewWriter(in)
	go func() {
		in.CloseWithError(s.write(form, code, slots))
	}()
	defer out.Close() // ends the writer if the daemon does not read to the end
	return c.Send(ctx, http.MethodPost, path, form.FormDataContentType(), out, func(r io.Reader) error { return decode(r, answer) })
}

func (s backupSource) write(form *multipart.Writer, code []byte, slots []string) error {
	part, err := form.CreateFormField("code")
	if err == nil {
		_, err = part.Write(code)
	}
	for _, slot := range slots {
		err = errors.Join(err, form.WriteField("slot", slot))
	}
	if err != nil {
		return err
	}
	if s.file == nil {
		return errors.Join(form.WriteField("stored", s.stored), form.Close())
	}
	if part, err = form.CreateFormFile("file", filepath.Base(s.file.Name())); err != nil {
		return err
	}
	if _, err := io.Copy(part, s.file); err != nil {
		return err
	}
	return form.Close()
}

func (a *app) backupDrill() *cobra.Command {
	var place, result string
	var slots []string
	var cards cardFlags
	var here bool
	c := &cobra.Command{
		Use:   "drill [FILE]",
		Short: "Verify that the keys in a backup can be restored, without restoring them",
		Long: `Verify that the keys in a backup can be restored. The HSM of this node opens each key, has it sign a
test message, and deletes it again. The signatures are compared with the recorded public keys. No slot
is needed, and no token changes. It asks for the recovery code.

Without FILE, the newest backup is used that this node finds in its destinations.

The exit status is 0 only if all keys in the backup can be restored. Keys that are not in the backup make
the drill incomplete; they are listed with the reason, and with the backup that contains them.`,
		Example: "  keyferry backup drill\n  keyferry backup drill keyferry-pki-node1-20261218T020000Z.tar --result drill.jws",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.client()
			source, err := a.drillSource(c.Context(), cl, args, place)
			if err != nil {
				return err
			}
			defer source.close()
			code, err := a.secrets("Recovery code")
			if err != nil {
				return err
			}
			defer clear(code[0])
			var begun struct {
				acts.Job
				Waits *openedBackup `json:"waits"` // for smart cards
			}
			if err := a.withReadable(source, func(s backupSource) error {
				return sendBackup(c.Context(), cl, "/backups/drills", s, code[0], slots, &begun)
			}); err != nil {
				return err
			}
			if w := begun.Waits; w != nil {
				open, err := a.collectCards(c.Context(), cl, "/backups/drills/cards/"+segment(w.ID), *w, cards, here)
				if err != nil {
					return err
				}
				if begun.Job, err = api.GetJob.Call(c.Context(), cl, api.GetJobRequest{ID: open.Drill}); err != nil {
					return err
				}
			}
			return a.drilled(c.Context(), cl, begun.Job, result)
		},
	}
	c.Flags().StringVar(&place, "from", "", "use a backup that this node stores in the `destination` with this name; \"keyferry backup list\" shows them")
	c.Flags().StringArrayVar(&slots, "slot", nil, "only keys of the slot with this `label`; can be repeated")
	c.Flags().BoolVar(&here, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	cards.library(c)
	c.Flags().StringVar(&result, "result", "", "write the signed result to this `file`")
	return a.dataFlag(c)
}

// drilled waits for the end of a drill and shows its result. The job fails where a key cannot be restored: then there is one, too.
func (a *app) drilled(ctx context.Context, cl *api.Client, job acts.Job, file string) error {
	job, failed := a.wait(ctx, cl, job)
	path := "/backups/drills/" + segment(strings.TrimPrefix(job.Object, "drill/"))
	d, err := get[syncpkg.Drill](ctx, cl, path)
	if err != nil { // there is none where the HSM failed
		return cmp.Or(failed, err)
	}
	if file != "" {
		if err := download(ctx, cl, path+"/jws", file); err != nil {
			return errors.Join(failed, err)
		}
	}
	if err := a.print(d, func(row func(...any)) {
		row("SLOT", "KEY", "FINGERPRINT", "RESULT", "")
		for _, k := range d.Keys {
			row(k.Slot, k.Label, fmt.Sprintf("%.16s", k.Fingerprint), drillWords[k.Result], k.Error)
		}
	}); err != nil {
		return err
	}
	return failed
}

var drillWords = map[syncpkg.DrillResult]string{syncpkg.Proved: "verified", syncpkg.Unknown: "verified", syncpkg.Broken: "cannot be restored", syncpkg.Missing: "not in the backup"}
