package backupcmd

import (
	"context"
	"errors"
	"fmt"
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

With --again, enter the current recovery code. This is needed after the owner of the cluster was
replaced, and after a forced recovery or a rollback. With --replace, create another recovery code.
Older backups still need the old code, and so do key domains until you relock them with "keyferry
backup change finish". Keep the old code until "keyferry backup change" says that you may destroy
it.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cl := a.Client()
			if err := cl.Check(api.ConfirmRecoveryCode.Operation); err != nil {
				return err
			}

			if again {
				awaitOwner(c.Context(), cl)
			} else if err := showNewCode(c.Context(), a, cl, replace); err != nil {
				return err
			}

			v, unconfirmed, err := confirmCode(c.Context(), a, cl, again)
			if unconfirmed && !again {
				advice := "destroy the paper, and run the command again for a new code"
				if replace {
					advice = "destroy only the new paper. The previous code stays valid"
				}
				return fmt.Errorf("%w. %s: %s", err, discardCode(c.Context(), cl), advice)
			}

			if err != nil {
				return err
			}

			a.Result = v.Code
			fmt.Fprintf(a.Out, "The recovery code is correct. Its check value is %s: write it on the paper, too.\n", v.Code.Check)
			a.Note(ownerWarning(c.Context(), cl))
			if replace {
				afterChange(c.Context(), a)
			}
			return nil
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

// showNewCode has the node create a recovery code, and prints it with what to do next.
func showNewCode(ctx context.Context, a *base.App, cl *api.Client, replace bool) error {
	made, err := api.CreateRecoveryCode.Call(ctx, cl, api.CreateRecoveryCodeRequest{Replace: replace})
	if err != nil {
		return err
	}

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

// confirmCode asks for the recovery code: at a terminal, until it is correct or the person gives up. unconfirmed is true only if
// the code has certainly not taken effect. After other errors, such as a wait for approval, it still may.
func confirmCode(ctx context.Context, a *base.App, cl *api.Client, again bool) (v backups.View, unconfirmed bool, err error) {
	for {
		typed, err := a.ReadSecret("Recovery code, as it is on the paper")
		if err == nil && len(typed) == 0 {
			err = errors.New("no recovery code was entered")
		}
		if err != nil {
			return v, true, err
		}
		v, err = api.ConfirmRecoveryCode.Call(ctx, cl, api.ConfirmRecoveryCodeRequest{RecoveryCode: api.RecoveryCode{Code: string(typed)}, Again: again})
		clear(typed)
		if refused := api.CodeOf(err) == api.Refused; !refused || !a.IsTerminal() {
			return v, refused, err
		}
		fmt.Fprintf(a.Err, "%s Type it again, or press Enter to give up.\n", base.Printable(words.Sentence(err.Error())))
	}
}
