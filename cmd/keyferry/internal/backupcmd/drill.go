package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/spf13/cobra"
)

// drillFlags are the flags of "keyferry backup drill".
type drillFlags struct {
	from       string
	keptAt     string
	resultFile string
	slots      []string
	spareFiles []string
	cards      slotcmd.CardFlags
	reader     bool
}

func backupDrill(a *base.App) *cobra.Command {
	var q drillFlags
	c := &cobra.Command{
		Use:   "drill [FILE]",
		Short: "Verify that the keys in a backup can be restored, without restoring them",
		Long: `Verify that the keys in a backup can be restored. Each key is unwrapped on this node's token in its
slot, as in a restore, signs a test message, and is deleted again. The signatures are compared with
the recorded public keys. The result names the HSM. The command asks for the recovery code, and for
smart cards if they protect the keys.

If a slot is not active on this node, the admin token tests that slot's keys instead. These keys are
then "opened only": the backup is intact, but it is not proved that the slot's token can take them.
If the admin token may not or cannot test them, the drill is refused: activate the slot first.

Without FILE, the drill uses the newest backup with keys in this node's destinations.

With FILE and --kept-at, the file then counts as a backup for the keys that were verified. Keyferry
cannot check that it is kept at that place. Nothing is recorded if a key fails.
See "keyferry backup carried".

The exit status is 1 if a key in the backup has failed, and 3 if one was opened only. Keys that are
not in the backup make the drill incomplete; they are listed with the reason, and with the backup
that contains them. The exit status is then 3 too, as it is for a backup from which you could
restore the keys, but not the whole cluster.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error { return runDrill(a, c, args, q) },
	}

	c.Flags().StringVar(&q.from, "from", "", "use a backup that this node stores in the `destination` with this name; \"keyferry backup list\" shows them")
	c.Flags().StringVar(&q.keptAt, "kept-at", "", "record the `place` at which FILE is kept, such as \"USB stick in the safe\"")
	c.Flags().StringArrayVar(&q.slots, "slot", nil, "only keys of the slot with this `label`; can be repeated")
	c.Flags().BoolVar(&q.reader, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	q.cards.AddModuleFlag(c)
	addSpareFileFlag(c, &q.spareFiles)
	c.Flags().StringVar(&q.resultFile, "result-file", "", "write the signed result to this `file`, for \"keyferry sync verify\"")
	return base.AddCheckFlag(c, "the drill is incomplete, or has passed for keys only")
}

func runDrill(a *base.App, c *cobra.Command, args []string, q drillFlags) error {
	carries := c.Flags().Changed("kept-at")
	if carries && (len(args) == 0 || q.from != "") {
		return base.UsageError(`--kept-at needs a downloaded FILE: create one with "keyferry backup create --file FILE"`)
	}
	if err := checkPlace(q.keptAt); carries && err != nil { // before anybody fetches the recovery code
		return err
	}

	ctx := c.Context()
	cl := a.Client()
	job, err := startDrill(ctx, a, cl, args, q)
	if err != nil {
		return err
	}

	result, err := awaitDrill(ctx, a, cl, job, q.resultFile)
	if err != nil {
		return err
	}

	if carries {
		err = result.carry(ctx, a, cl, args[0], q.keptAt)
	}
	return errors.Join(result.finding(a, c), err)
}

// startDrill asks for the recovery code and any smart cards, and returns the job of the drill.
func startDrill(ctx context.Context, a *base.App, cl *api.Client, args []string, q drillFlags) (acts.Job, error) {
	spareFiles, err := readSpareFiles(q.spareFiles)
	if err != nil {
		return acts.Job{}, err
	}

	source, err := drillSource(ctx, a, cl, args, q.from, q.slots)
	if err != nil {
		return acts.Job{}, err
	}
	defer source.Close()

	code, err := a.Secrets("Recovery code")
	if err != nil {
		return acts.Job{}, err
	}
	defer clear(code[0])

	var begun api.StartDrillResponse
	err = withReadable(a, source, func(s base.BackupSource) (err error) {
		form := s.Form(code[0], q.slots)
		form.Spares = spareFiles
		begun, err = api.StartDrill.Call(ctx, cl, form)
		return err
	})
	if err != nil || begun.Waits == nil {
		return begun.Job, err
	}

	open, err := slotcmd.CollectCards(ctx, a, cl, api.AnswerDrillCard, *begun.Waits, q.cards, q.reader)
	if err != nil {
		return acts.Job{}, err
	}
	return api.GetJob.Call(ctx, cl, api.GetJobRequest{ID: open.Drill})
}

// awaitDrill waits for a drill and shows its result. If a key cannot be restored, the job fails but still has a result.
func awaitDrill(ctx context.Context, a *base.App, cl *api.Client, job acts.Job, file string) (drillResult, error) {
	job, failed := a.WaitForJob(ctx, cl, job)
	drill := api.DrillRef{ID: strings.TrimPrefix(job.Object, "drill/")}
	d, err := api.GetDrill.Call(ctx, cl, drill)
	if err != nil { // there is no result if the HSM failed
		return drillResult{}, cmp.Or(failed, err)
	}

	if file != "" {
		if err := base.SaveFile(ctx, a, api.DownloadDrill, drill, file); err != nil {
			return drillResult{}, errors.Join(failed, err)
		}
	}

	result, err := judgeDrill(ctx, cl, drill.ID, d)
	return result, errors.Join(failed, a.Show(result, err, func(row func(...any)) { base.DrillTable(d, row) }))
}
