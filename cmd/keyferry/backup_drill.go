package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

// A backupSource locates a backup: a file on this machine, or one that the node stores.
type backupSource struct {
	file   *os.File
	stored string   // destination and name
	copies []string // of that backup in other destinations
}

// locateBackup opens a local file or, if a destination is given, refers to a backup that the node stores there.
func locateBackup(name, place string) (backupSource, error) {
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

// form returns the request that sends the backup with its recovery code.
func (s backupSource) form(code []byte, slots []string) api.BackupForm {
	f := api.BackupForm{Code: code, Slots: slots, Stored: s.stored}
	if s.file != nil { // a nil *os.File is not a nil io.Reader
		f.File = s.file
	}
	return f
}

func (a *app) backupDrill() *cobra.Command {
	var place, result string
	var slots []string
	var cards cardFlags
	var here bool
	c := &cobra.Command{
		Use:   "drill [FILE]",
		Short: "Verify that the keys in a backup can be restored, without restoring them",
		Long: `Verify that the keys in a backup can be restored. Each key takes the path of a restore to this node's
token in its slot, signs a test message, and is deleted again. The signatures are compared with the
recorded public keys. The result names the HSM. It asks for the recovery code.

If the slot is not active on this node, the admin token opens its keys instead. They are then "opened
only": the backup is intact, but their restore is not proved.

Without FILE, the newest backup with keys is used that this node finds in its destinations.

The exit status is 0 only if no key in the backup has failed. Keys that are not in the backup make
the drill incomplete; they are listed with the reason, and with the backup that contains them.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.client()
			source, err := a.drillSource(c.Context(), cl, args, place, slots)
			if err != nil {
				return err
			}
			defer source.close()
			code, err := a.secrets("Recovery code")
			if err != nil {
				return err
			}
			defer clear(code[0])
			var begun api.StartDrillResponse
			if err := a.withReadable(source, func(s backupSource) (err error) {
				begun, err = api.StartDrill.Call(c.Context(), cl, s.form(code[0], slots))
				return err
			}); err != nil {
				return err
			}
			if w := begun.Waits; w != nil {
				open, err := a.collectCards(c.Context(), cl, api.AnswerDrillCard, *w, cards, here)
				if err != nil {
					return err
				}
				if begun.Job, err = api.GetJob.Call(c.Context(), cl, api.GetJobRequest{ID: open.Drill}); err != nil {
					return err
				}
			}
			return a.awaitDrill(c.Context(), cl, begun.Job, result)
		},
	}
	c.Flags().StringVar(&place, "from", "", "use a backup that this node stores in the `destination` with this name; \"keyferry backup list\" shows them")
	c.Flags().StringArrayVar(&slots, "slot", nil, "only keys of the slot with this `label`; can be repeated")
	c.Flags().BoolVar(&here, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	cards.library(c)
	c.Flags().StringVar(&result, "result-file", "", "write the signed result to this `file`, for \"keyferry sync verify\"")
	return c
}

// awaitDrill waits for a drill and shows its result. If a key cannot be restored, the job fails but still has a result.
func (a *app) awaitDrill(ctx context.Context, cl *api.Client, job acts.Job, file string) error {
	job, failed := a.wait(ctx, cl, job)
	drill := api.DrillRef{ID: strings.TrimPrefix(job.Object, "drill/")}
	d, err := api.GetDrill.Call(ctx, cl, drill)
	if err != nil { // there is no result if the HSM failed
		return cmp.Or(failed, err)
	}
	if file != "" {
		if err := saveFile(ctx, a, api.DownloadDrill, drill, file); err != nil {
			return errors.Join(failed, err)
		}
	}
	if err := a.print(d, func(row func(...any)) { drillTable(d, row) }); err != nil {
		return err
	}
	return failed
}

func drillTable(d syncpkg.Drill, row func(...any)) {
	row("SLOT", "KEY", "FINGERPRINT", "RESULT", "HSM", "")
	for _, k := range d.Keys {
		result := drillWords[k.Result]
		if d.OpenedOnly(k) {
			result = "opened only"
		}
		row(k.Slot, k.Label, fmt.Sprintf("%.16s", k.Fingerprint), result, orDash(d.TokenOf(k).HSM), k.Error)
	}
}

var drillWords = map[syncpkg.DrillResult]string{syncpkg.Proved: "verified", syncpkg.Unknown: "verified",
	syncpkg.Broken: "cannot be restored", syncpkg.Missing: "not in the backup"}
