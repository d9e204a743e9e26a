package slotcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/spf13/cobra"
)

func spareCommand(a *base.App) *cobra.Command {
	c := ceremonyCommand(a, domains.AddSpare, "Create, replace or remove the spare code of a key domain")
	c.Long = `Create a second way into a key domain. After the recovery code or a smart card is lost, the spare code
relocks the domain: "keyferry domains relock SLOT --spare".

The spare code is shown once: write it on paper, type it back, and then enter the recovery code. Smart cards
that protect the backups are needed, too. The new code replaces any earlier spare code, but the earlier one
still works with old copies of the cluster's data.

With a copy of the cluster's data, the spare code opens the domain without smart cards, so keep it in
another safe than the recovery code. It opens no backup.

  keyferry domains spare SLOT --remove

Remove the spare code of a key domain.`
	return c
}

// typeBackSpare shows a new spare code, and asks for it: at a terminal, until it is correct or the person gives up.
func typeBackSpare(ctx context.Context, a *base.App, slot api.SlotRef) ([]byte, error) {
	made, err := api.CreateSpareCode.Call(ctx, a.Client(), slot)
	if err != nil {
		return nil, err
	}

	if a.Format == base.FormatJSON {
		err = a.PrintJSON(made)
	} else {
		_, err = fmt.Fprintln(a.Out, made.Code)
	}
	if err != nil {
		return nil, err
	}

	fmt.Fprintln(a.Err, "Write this spare code and the name of the slot on paper, and keep it apart from the recovery code.")
	fmt.Fprintln(a.Err, "It counts only once this command has shown its check value.")
	for {
		typed, err := a.ReadSecret("Spare code, as it is on the paper")
		if err != nil || domains.SameCode(typed, []byte(made.Code)) {
			return typed, err
		}
		clear(typed)
		if len(typed) == 0 || !a.IsTerminal() {
			return nil, errors.New("the spare code was not typed back correctly, so nothing has changed: destroy the paper, and run the command again")
		}
		fmt.Fprintln(a.Err, "That is not the spare code that was shown. Compare it with your paper, or give up with an empty line.")
	}
}
