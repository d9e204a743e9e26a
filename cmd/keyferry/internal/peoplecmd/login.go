package peoplecmd

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func personSessions(a *base.App) *cobra.Command {
	var id, on string
	var all bool
	c := &cobra.Command{
		Use:   "sessions ACCOUNT [--end ID --node NODE | --end-all]",
		Short: "List the sessions of a person, and end them",
		Long: `List the sessions of a person on all nodes that are online. --end-all ends them on every node;
on offline nodes, as soon as they are back.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case all && id != "":
				return base.UsageError("use either --end or --end-all")
			case (id == "") != (on == ""):
				return base.UsageError("--end needs --node, as the list shows them")
			case all || id != "":
				_, err := api.EndSessions.Call(c.Context(), a.Client(), api.EndSessionsRequest{PersonRef: personRef(args), Node: on, ID: id})
				if all {
					return a.Say(err, "All sessions of "+args[0]+" are ended.")
				}
				return a.Say(err, "The session is ended.")
			}
			r, err := api.ListSessions.Call(c.Context(), a.Client(), personRef(args))
			if err != nil {
				return err
			}
			for _, node := range r.Silent {
				fmt.Fprintf(a.Err, "%s is offline; its sessions are not listed\n", node)
			}
			return a.Print(r, func(row func(...any)) {
				row("NODE", "ID", "BROWSER", "ADDRESS", "BY", "LOGGED IN", "LAST SEEN", base.IfEmpty("No sessions were found."))
				for _, s := range r.Sessions {
					row(s.Node, s.ID, s.Browser, s.Address, s.Method, base.Ago(s.Began), base.Ago(s.Seen))
				}
			})
		},
	}
	c.Flags().StringVar(&id, "end", "", "end the session with this `id`")
	c.Flags().StringVar(&on, "node", "", "the `node` of the session to end")
	c.Flags().BoolVar(&all, "end-all", false, "end all sessions of the person, on every node")
	return c
}

func personUnlock(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "unlock ACCOUNT",
		Short: "Unlock an account after too many wrong passwords",
		Long: `Unlock an account on all nodes. After ten wrong passwords in a row, a node refuses that account's
password for an hour. First ask the person whether the attempts were theirs: if not, somebody is
guessing.`,
		Args: cobra.ExactArgs(1),
		RunE: a.Saying("The account {} is unlocked.", base.Call(a, api.UnlockPerson, base.FromArgs(personRef), nil)),
	}
}

func personCertificate(a *base.App) *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:   "certificate ACCOUNT FILE [--name TEXT]",
		Short: "Let a person log in with a TLS client certificate",
		Long: `Let a person log in with this TLS client certificate. Only this exact certificate is accepted,
no matter who issued it. FILE can be PEM, DER or PKCS #7 (.p7b), without the private key.`,
		Args: cobra.ExactArgs(2),
		RunE: a.Saying("The certificate is added to the account {}.",
			base.Call(a, api.AddLoginCertificate, func(_ *cobra.Command, args []string) (api.AddLoginCertificateRequest, error) {
				b, err := base.ReadClientCertificate(args[1])
				return api.AddLoginCertificateRequest{PersonRef: personRef(args), Label: name, Certificate: b}, err
			}, nil)),
	}
	c.Flags().StringVar(&name, "name", "", "name of the certificate in lists (default: its subject)")
	return c
}

// factorsOutput is the JSON of "keyferry people factors". It also has the empty fields that the API omits.
type factorsOutput struct {
	api.ListFactorsResponse
	Factors []factorOutput `json:"factors"`
}

type factorOutput struct {
	Factor  string    `json:"factor"`
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Subject string    `json:"subject"`
	Created time.Time `json:"created"`
	Ends    time.Time `json:"ends"`
}

func factorRemoved(factor, account string) string {
	if factor == model.FactorTOTP {
		factor = "authenticator app"
	}
	return fmt.Sprintf("The %s is removed from the account %s.", factor, account)
}

func personFactors(a *base.App) *cobra.Command {
	var factor, id string
	c := &cobra.Command{
		Use:   "factors ACCOUNT [--remove totp|passkey|certificate [--id ID]]",
		Short: "List how a person can log in; remove lost devices",
		Long: `List how a person can log in, in addition to the password. Use --remove if the person has lost the
device. If the account has no authenticator app, its password alone is enough to log in, unless the
cluster setting require_passkey is on.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if id != "" && factor == "" {
				return base.UsageError("--id needs --remove")
			}
			if factor != "" {
				_, err := api.RemoveFactor.Call(c.Context(), a.Client(), api.RemoveFactorRequest{PersonRef: personRef(args), Factor: factor, ID: id})
				return a.Say(err, factorRemoved(factor, args[0]))
			}
			r, err := api.ListFactors.Call(c.Context(), a.Client(), personRef(args))
			if err != nil {
				return err
			}
			for _, l := range r.Locks {
				fmt.Fprintf(a.Err, "%s refuses passwords of %s until %s, after %d wrong ones\n", l.Node, r.Account, l.Until.UTC().Format("15:04:05 UTC"), l.Tries)
			}
			out := factorsOutput{r, make([]factorOutput, len(r.Factors))}
			for i, f := range r.Factors {
				out.Factors[i] = factorOutput(f)
			}
			return a.Print(out, func(row func(...any)) {
				row("FACTOR", "NAME", "SINCE", "EXPIRES", "ID", base.IfEmpty("The account has no passkey and no authenticator app."))
				for _, f := range r.Factors {
					ends := "-"
					if !f.Ends.IsZero() {
						ends = f.Ends.UTC().Format(time.DateOnly)
					}
					row(f.Factor, base.OrDash(f.Name), base.Ago(f.Created), ends, base.OrDash(f.ID))
				}
			})
		},
	}
	c.Flags().StringVar(&factor, "remove", "", "remove a `factor`: totp, passkey or certificate")
	base.SetChoices(c, "remove", "totp", "passkey", "certificate")
	c.Flags().StringVar(&id, "id", "", "which one, if there are several")
	return c
}

func personChangePassword(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "change-password ACCOUNT",
		Short: "Log in to an account and change its password, also a temporary one",
		Long: `Change the password of an account without a browser. This works only on a node. It asks for the
current password, the new one and, if the account has an authenticator app, an authenticator code. The account's
sessions end; its API tokens stay valid.`,
		Args:    cobra.ExactArgs(1),
		PreRunE: a.Requires(api.ChangePassword.Operation),
		RunE: func(c *cobra.Command, args []string) (err error) {
			q := api.ChangePasswordRequest{Credentials: api.Credentials{Account: args[0]}}
			if q.Password, err = secretText(a, "Current password of "+q.Account); err != nil {
				return err
			}
			password, err := a.NewSecret("New password")
			if err != nil {
				return err
			}
			q.NewPassword = string(password)
			return withOneTimePassword(a, &q.Credentials, func() error {
				_, err := api.ChangePassword.Call(c.Context(), a.Client(), q)
				return a.Say(err, "The password is changed.")
			})
		},
	}
}
