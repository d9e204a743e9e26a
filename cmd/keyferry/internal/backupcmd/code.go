package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func backupCode(a *base.App) *cobra.Command {
	var again, replace bool
	c := &cobra.Command{
		Use:   "code",
		Short: "Create the recovery code, which opens all backups",
		Long: `Create the recovery code of the cluster. It is shown once: write it on paper, then type it back.
Without it nobody can open a backup, and it is stored nowhere else. Backups start when it has been
typed back. At a terminal, you can type it again after a mistake; an empty line ends the command.
The command then shows the spare code, which relocks key domains if the recovery code is lost.

With --again, enter the current recovery code. This is needed after the owner of the cluster was
replaced, and after a forced recovery or a rollback.

With --replace, create another recovery code. If the cluster has two security officers, enter the old
code after the new one. Without it, the change waits for approval.
Older backups still need the old code, and so do key domains until you relock them with "keyferry
backup change finish". Keep the old code until "keyferry backup change" says that you may destroy
it.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.Client().Check(api.ConfirmRecoveryCode.Operation); err != nil {
				return err
			}

			if again {
				return enterCode(c.Context(), a)
			}
			return createCode(c.Context(), a, replace)
		},
	}

	c.Flags().BoolVar(&again, "again", false, "enter the current recovery code, to prove it or to confirm a new owner")
	c.Flags().BoolVar(&replace, "replace", false, "create another recovery code for future backups")
	c.MarkFlagsMutuallyExclusive("again", "replace")
	a.IfNotExists(c, func(c *cobra.Command, _ []string) (*base.Existing, error) {
		return existingRecoveryCode(c.Context(), a)
	})
	c.MarkFlagsMutuallyExclusive("again", base.IfNotExistsFlag)
	return c
}

// OfferRecoveryCode leads from a new cluster to its recovery code: a person is asked, and a script gets a note.
// It reports whether the code was created.
func OfferRecoveryCode(ctx context.Context, a *base.App) (created bool, err error) {
	const later = `Next, create the recovery code with "keyferry backup code". Backups and slots need it.`
	if !a.IsWatched() {
		a.Note(later)
		return false, nil
	}

	if now, _ := a.Offer("Backups and slots need a recovery code, which you write on paper. Create it now?"); !now {
		a.Note(later)
		return false, nil
	}
	if err := createCode(ctx, a, false); err != nil {
		return false, fmt.Errorf("the cluster was created, but \"keyferry backup code\" has failed: %w", err)
	}
	return true, nil
}

// enterCode gives the node the current recovery code.
func enterCode(ctx context.Context, a *base.App) error {
	awaitOwner(ctx, a.Client())
	v, _, err := confirmCode(ctx, a, api.ConfirmRecoveryCodeRequest{Again: true}, false)
	if err != nil {
		return err
	}

	showConfirmed(a, v)
	if finding := ownerFinding(ctx, a.Client()); finding != "" {
		return base.WithStatus(base.ExitNo, errors.New(finding))
	}
	return nil
}

// createCode shows a new recovery code, and has it typed back.
func createCode(ctx context.Context, a *base.App, replace bool) error {
	made, err := api.CreateRecoveryCode.Call(ctx, a.Client(), api.CreateRecoveryCodeRequest{Replace: replace})
	if err != nil {
		return err
	}
	if err := showNewCode(a, made); err != nil {
		return err
	}

	v, unconfirmed, err := confirmCode(ctx, a, api.ConfirmRecoveryCodeRequest{}, made.AsksCurrent)
	if unconfirmed {
		advice := "destroy the paper, and run the command again for a new code"
		if replace {
			advice = "destroy only the new paper. The previous code stays valid"
		}
		return fmt.Errorf("%w. %s: %s", err, discardCode(ctx, a.Client()), advice)
	}
	if err != nil {
		showSpare(a, made) // the code may still take effect, as after an approval
		return err
	}

	showConfirmed(a, v)
	if finding := ownerFinding(ctx, a.Client()); finding != "" { // no failure, or a script would discard a code that is valid
		a.Note("Warning: " + finding + ".")
	}
	showSpare(a, made)
	if replace {
		afterChange(ctx, a)
	}
	return nil
}

func showConfirmed(a *base.App, v backups.View) {
	a.Result = v.Code
	fmt.Fprintf(a.Out, "The recovery code is correct. Its check value is %s: write it on the paper, too.\n", v.Code.Check)
}

// showSpare prints the spare code of a new recovery code. JSON has had both together.
func showSpare(a *base.App, made api.NewRecoveryCode) {
	if made.Spare == "" || a.Format == base.FormatJSON {
		return
	}
	fmt.Fprintln(a.Out, "Spare code: "+made.Spare)
	fmt.Fprintln(a.Err, "Write it on another paper, for another safe. If the recovery code is lost, it keeps key domains usable. It opens no backup.")
}

// showNewCode prints a new recovery code with what to do next.
func showNewCode(a *base.App, made api.NewRecoveryCode) (err error) {
	if a.Format == base.FormatJSON { // now, because it has to be typed back
		err = a.PrintJSON(made)
	} else {
		_, err = fmt.Fprintln(a.Out, made.Code)
	}
	if err != nil {
		return err
	}

	fmt.Fprintln(a.Err, "Write this recovery code on paper, and keep it where a fire or a thief does not get it together with the backups.")
	fmt.Fprintln(a.Err, "It counts only once you have typed it back. An earlier one from this node that you never typed back is void.")
	return nil
}

// discardCode makes the node forget the code that it has shown, also after an interrupt, and says whether that has worked.
func discardCode(ctx context.Context, cl *api.Client) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if _, err := api.ConfirmRecoveryCode.Call(ctx, cl, api.ConfirmRecoveryCodeRequest{Discard: true}); err != nil {
		return "The code that was shown opens no backup, but the node may accept it for 30 minutes"
	}
	return "The code that was shown is void and opens no backup"
}

// confirmCode asks for the recovery code, and with asksCurrent for the one that it replaces: at a terminal, until they are correct or the
// person gives up. unconfirmed is true only if the code has certainly not taken effect. After other errors, such as a wait for approval,
// it still may.
func confirmCode(ctx context.Context, a *base.App, q api.ConfirmRecoveryCodeRequest, asksCurrent bool) (v backups.View, unconfirmed bool, err error) {
	for {
		typed, err := a.ReadSecret("Recovery code, as it is on the paper")
		if err == nil && len(typed) == 0 {
			err = errors.New("no recovery code was entered")
		}
		if err != nil {
			return v, true, err
		}
		q.Code = string(typed)
		clear(typed)

		if asksCurrent {
			if q.Current, err = readReplacedCode(a); err != nil {
				return v, true, err
			}
		}

		v, err = api.ConfirmRecoveryCode.Call(ctx, a.Client(), q)
		if refused := api.CodeOf(err) == api.Refused; !refused || !a.IsTerminal() {
			return v, refused, err
		}
		fmt.Fprintf(a.Err, "%s Type it again, or press Enter to give up.\n", base.Printable(words.Sentence(err.Error())))
	}
}

// readReplacedCode asks for the code that is being replaced. It returns "" if that is left out.
func readReplacedCode(a *base.App) (string, error) {
	typed, err := a.ReadSecret("Previous recovery code, or nothing to ask another security officer for approval")
	defer clear(typed)
	if errors.Is(err, io.EOF) {
		return "", nil
	}
	return string(typed), err
}
