package main

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/people"
	"github.com/spf13/cobra"
)

func (a *app) personSessions() *cobra.Command {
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
				return usageError("use either --end or --end-all")
			case (id == "") != (on == ""):
				return usageError("--end needs --node, as the list shows them")
			case all || id != "":
				_, err := api.EndSessions.Call(c.Context(), a.client(), api.EndSessionsRequest{PersonRef: personRef(args), Node: on, ID: id})
				if all {
					return a.say(err, "All sessions of "+args[0]+" are ended.")
				}
				return a.say(err, "The session is ended.")
			}
			r, err := api.ListSessions.Call(c.Context(), a.client(), personRef(args))
			if err != nil {
				return err
			}
			for _, node := range r.Silent {
				fmt.Fprintf(a.err, "%s is offline; its sessions are not listed\n", node)
			}
			return a.print(r, func(row func(...any)) {
				row("NODE", "ID", "BROWSER", "ADDRESS", "BY", "LOGGED IN", "LAST SEEN")
				for _, s := range r.Sessions {
					row(s.Node, s.ID, s.Browser, s.Address, s.Method, ago(s.Began), ago(s.Seen))
				}
			})
		},
	}
	c.Flags().StringVar(&id, "end", "", "end the session with this `id`")
	c.Flags().StringVar(&on, "node", "", "the `node` of the session to end")
	c.Flags().BoolVar(&all, "end-all", false, "end all sessions of the person, on every node")
	return c
}

func (a *app) personUnlock() *cobra.Command {
	return &cobra.Command{
		Use:   "unlock ACCOUNT",
		Short: "Unlock an account after too many wrong passwords",
		Long: `Unlock an account on all nodes. After ten wrong passwords in a row, a node refuses passwords for
an hour. First ask the person whether the attempts were theirs: if not, somebody is guessing.`,
		Args: cobra.ExactArgs(1),
		RunE: a.saying("The account {} is unlocked.", call(a, api.UnlockPerson, fromArgs(personRef), nil)),
	}
}

func (a *app) personCertificate() *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:   "certificate ACCOUNT FILE [--name TEXT]",
		Short: "Let a person log in with a TLS client certificate",
		Long: `Let a person log in with this TLS client certificate. Only this exact certificate is accepted,
no matter who issued it. FILE can be PEM, DER or PKCS #7 (.p7b), without the private key.`,
		Args: cobra.ExactArgs(2),
		RunE: a.saying("The certificate is added to the account {}.",
			call(a, api.AddLoginCertificate, func(_ *cobra.Command, args []string) (api.AddLoginCertificateRequest, error) {
				b, err := readCertificate(args[1])
				return api.AddLoginCertificateRequest{PersonRef: personRef(args), Label: name, Certificate: b}, err
			}, nil)),
	}
	c.Flags().StringVar(&name, "name", "", "name of the certificate in lists (default: its subject)")
	return c
}

// readCertificate reads the file of a client certificate.
func readCertificate(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, people.MaxCertificate+1))
	if err == nil {
		_, err = people.ReadCertificate(b) // a private key by mistake goes nowhere
	}
	return b, err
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

func (a *app) personFactors() *cobra.Command {
	var factor, id string
	c := &cobra.Command{
		Use:   "factors ACCOUNT [--remove totp|passkey|certificate [--id ID]]",
		Short: "List how a person can log in; remove lost devices",
		Long: `List how a person can log in, in addition to the password. Use --remove if the person has lost
the device. Without an authenticator app, the password alone is enough.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if id != "" && factor == "" {
				return usageError("--id needs --remove")
			}
			if factor != "" {
				_, err := api.RemoveFactor.Call(c.Context(), a.client(), api.RemoveFactorRequest{PersonRef: personRef(args), Factor: factor, ID: id})
				return a.say(err, "This way to log in is removed from the account "+args[0]+".")
			}
			r, err := api.ListFactors.Call(c.Context(), a.client(), personRef(args))
			if err != nil {
				return err
			}
			for _, l := range r.Locks {
				fmt.Fprintf(a.err, "%s refuses passwords of %s until %s, after %d wrong ones\n", l.Node, r.Account, l.Until.UTC().Format("15:04:05 UTC"), l.Tries)
			}
			out := factorsOutput{r, make([]factorOutput, len(r.Factors))}
			for i, f := range r.Factors {
				out.Factors[i] = factorOutput(f)
			}
			return a.print(out, func(row func(...any)) {
				row("FACTOR", "NAME", "SINCE", "EXPIRES", "ID")
				for _, f := range r.Factors {
					ends := "-"
					if !f.Ends.IsZero() {
						ends = f.Ends.UTC().Format(time.DateOnly)
					}
					row(f.Factor, orDash(f.Name), ago(f.Created), ends, orDash(f.ID))
				}
			})
		},
	}
	c.Flags().StringVar(&factor, "remove", "", "remove a `factor`: totp, passkey or certificate")
	choices(c, "remove", "totp", "passkey", "certificate")
	c.Flags().StringVar(&id, "id", "", "which one, if there are several")
	return c
}
