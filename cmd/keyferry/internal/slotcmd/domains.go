package slotcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/spf13/cobra"
)

// A key domain keeps the private keys of a slot inside its HSMs: they are wrapped only for a domain key that the tokens share. The recovery
// code or the smart cards for backups open that key, and so does a "spare code". A "ceremony" is a step that
// changes the domain, such as creating or joining it. To "relock" is to wrap the domain key for a new recovery code or new cards.

// DomainsCommand returns "keyferry domains".
func DomainsCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "domains",
		Short: "Keep the keys of a slot in its HSMs, even from those who have its authentication code",
		Long: `In a slot with a key domain, keys are still copied and backed up. Anyone with the slot's authentication code
can use its private keys, but cannot take them out of the HSMs. Secret keys, such as AES keys, can still be taken.

Opening the domain needs the recovery code or its spare code, or the smart cards that protect the backups.
With smart cards, give the domain a spare code of its own: "keyferry domains spare SLOT".

A token that is added later must join with "keyferry domains join SLOT". Commands that change this node's
token need the slot to be active here. They ask for the recovery code first, if they need it, and then
for the SO PIN of a token that Keyferry has not created.

If the HSM's security officer cannot log in through PKCS#11, add --mark. Then mark the domain key as trusted
with the HSM's tool, and run "keyferry domains join SLOT", which verifies that you have marked the right key.`,
	}

	c.AddCommand(
		&cobra.Command{
			Use: "show SLOT", Short: "Show the key domain of a slot, and which tokens are in it", Args: cobra.ExactArgs(1),
			RunE: func(c *cobra.Command, args []string) error {
				domain, err := api.GetDomain.Call(c.Context(), a.Client(), base.SlotRef(args))
				return showDomain(a, domain, err)
			},
		},
		a.IfNotExists(ceremonyCommand(a, domains.Create, "Give an existing slot a key domain"),
			func(c *cobra.Command, args []string) (*base.Existing, error) {
				return existingDomain(c.Context(), a, base.SlotRef(args))
			}),
		ceremonyCommand(a, domains.Join, "Let this node's token join the key domain of its slot"),
		ceremonyCommand(a, domains.Relock, "Let a new recovery code or new smart cards open a key domain and SO PINs"),
		ceremonyCommand(a, domains.Replace, "Give a slot a new key domain, as after the theft of an HSM"),
		spareCommand(a),
	)

	return c
}

// ceremonyCommand returns the command for one ceremony. step is both its verb and its name in the API.
func ceremonyCommand(a *base.App, step, short string) *cobra.Command {
	var cards CardFlags
	var reader, spare, remove bool
	q := api.CeremonyRequest{Request: domains.Request{Step: step}}
	c := &cobra.Command{
		Use: step + " SLOT", Short: short, Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			ctx := c.Context()
			client := a.Client()
			q.SlotRef = base.SlotRef(args)
			if remove {
				q.Step = domains.RemoveSpare
			}

			q.Confirm = q.Confirm && !a.Review.DryRun // so that the dry run names --yes
			if err := askForCeremony(ctx, a, &q, spare); err != nil {
				return err
			}

			v, err := base.SendConfirmed(a, map[string]*bool{"confirm": &q.Confirm}, "--yes", func() (domains.View, error) {
				return api.HoldCeremony.Call(ctx, client, q)
			})
			if err == nil && v.Cards != nil {
				if _, err = CollectCards(ctx, a, client, api.AnswerBackupCard, *v.Cards, cards, reader); err == nil {
					v, err = api.GetDomain.Call(ctx, client, q.SlotRef)
				}
			}
			return showDomain(a, v, err)
		},
	}

	if step == domains.Create || step == domains.Replace || step == domains.AddSpare {
		c.Flags().BoolVar(&q.Confirm, "yes", false, "do not ask for confirmation")
	}
	if step == domains.AddSpare {
		c.Flags().BoolVar(&remove, "remove", false, "remove the spare code of a key domain")
	}
	if step == domains.Relock {
		c.Flags().BoolVar(&spare, "spare", false, "ask for the spare code instead of the previous recovery code and smart cards")
	}
	if domains.ChangesToken(step) {
		c.Flags().BoolVar(&q.Mark, "mark", false, "ask for no SO PIN: you mark the key as trusted with the HSM's tool, and then run \"keyferry domains join\"")
	}

	c.Flags().BoolVar(&reader, "reader", false, "read the smart cards that open the domain in readers of this machine")
	cards.AddModuleFlag(c)
	return c
}

// askForCeremony asks for the secrets that the node needs.
func askForCeremony(ctx context.Context, a *base.App, q *api.CeremonyRequest, spare bool) error {
	v, err := api.GetDomain.Call(ctx, a.Client(), q.SlotRef)
	if err != nil {
		return err
	}

	needs, possible := v.Needs[q.Step]
	if possible && q.Mark {
		needs = needs.Marking(q.Step)
	}
	if q.Step == domains.AddSpare || (q.Step == domains.RemoveSpare && v.Spare != nil) {
		needs.Code = true // these steps also work on a node without a token, for which v.Needs has no entry
	}

	if q.Step == domains.AddSpare {
		if q.Spare, err = typeBackSpare(ctx, a, q.SlotRef); err != nil {
			return err
		}
	}

	for _, secret := range []struct {
		needed bool
		prompt string
		to     *[]byte
	}{
		{needs.Code, "Recovery code", &q.Code}, {needs.Previous && !spare, "Previous recovery code", &q.Previous},
		{spare, "Spare code", &q.Spare}, {needs.Officer, "SO PIN of the token", &q.Officer},
	} {
		if !secret.needed {
			continue
		}
		typed, err := a.Secrets(secret.prompt)
		if err != nil {
			return err
		}
		*secret.to = typed[0]
	}

	return nil
}

func showDomain(a *base.App, v domains.View, err error) error {
	return a.Show(v, err, func(row func(...any)) {
		if v.Check == "" {
			row("Key domain", "none: anyone with the authentication code of slot "+v.Slot+" can take its extractable keys")
			return
		}

		row("Key domain", v.Check)
		row("Created", fmt.Sprintf("%s on %s by %s", v.Domain.Created.UTC().Format("2006-01-02 15:04 UTC"), v.Domain.Node, v.Domain.By))
		if !v.Opens && (v.Spare != nil || v.RecoverySpare) {
			row("Opens", `not with the current recovery code or smart cards: run "keyferry domains relock", with --spare if the previous ones are lost`)
		} else if !v.Opens {
			row("Opens", `only with the previous recovery code or smart cards: run "keyferry domains relock"`)
		}

		switch {
		case v.Spare != nil:
			row("Spare code", "check value "+v.Spare.Check+", created "+v.Spare.Created.UTC().Format("2006-01-02 15:04 UTC"))
		case v.RecoverySpare:
			row("Spare code", "that of the recovery code")
		default:
			row("Spare code", `not set: create it with "keyferry domains spare"`)
		}

		if v.Risk != "" {
			row("", v.Risk)
		}

		for _, t := range v.Tokens {
			row(t.Node, t.Words())
		}

		if v.Offer != "" {
			row("Joining", v.Offer)
		} else if slices.ContainsFunc(v.Tokens, func(t domains.Seat) bool { return !t.Joined }) {
			row("Joining", `run "keyferry domains join" on each node that is not in the domain; until then, its code can take its keys`)
		}
	})
}
