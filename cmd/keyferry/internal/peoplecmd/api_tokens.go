package peoplecmd

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// APITokensCommand returns "keyferry api-tokens".
func APITokensCommand(a *base.App) *cobra.Command {
	list := func(c *cobra.Command, _ []string) error {
		tokens, err := api.ListTokens.Call(c.Context(), a.Client(), api.Page{})
		return a.Show(tokens, err, func(row func(...any)) {
			row("ID", "ACCOUNT", "ROLES", "CREATED", "VALID UNTIL", base.IfEmpty("No API tokens were found."))
			for _, t := range tokens {
				row(t.ID, t.Account, tokenRights(t), base.Ago(t.Created), tokenExpiry(t))
			}
		})
	}

	c := &cobra.Command{
		Use:     "api-tokens",
		Aliases: []string{"tokens"},
		Short:   "List API tokens, with which scripts act for an account; create and remove them",
		Long: `An API token lets a script act for an account, on any node, over HTTPS. It has at most the
roles of that account. For the tokens of an HSM, see "keyferry slots".`,
		Args: cobra.NoArgs,
		RunE: list,
	}
	c.AddCommand(
		&cobra.Command{Use: "list", Short: "List the API tokens that you may revoke", Args: cobra.NoArgs, RunE: list},
		tokenShow(a), tokenCreate(a), tokenRevoke(a))
	return c
}

// tokenRights returns the roles that a token has now, or its only client.
func tokenRights(t authn.Token) string {
	if t.Client != "" && len(t.Current) > 0 {
		return "client=" + t.Client
	}
	return rolesText(t.Current)
}

func tokenExpiry(t authn.Token) string {
	text := t.Expires.UTC().Format("2006-01-02 15:04 UTC")
	switch {
	case t.Expired:
		return text + " (expired)"
	case t.Pending:
		return text + " (waits for approval)"
	}
	return text
}

func tokenCreate(a *base.App) *cobra.Command {
	var q api.CreateTokenRequest
	var roles []string
	var file string
	c := &cobra.Command{
		Use:   "create NAME --account ACCOUNT {--role ROLE | --client CLIENT} [--file FILE]",
		Short: "Log in to an account and create an API token; prints its secret once",
		Long: `Create an API token. This works only on a node. It asks for the account's password and, if the
account has an authenticator app, an authenticator code. To log in with a passkey or certificate, use WebConf.

With --client, the API token can only request a period for that client, and close it. That is
all that "keyferry clients run" needs.

The secret is printed once, alone on standard output, or written to --file. If a policy requires
approval, you still get the secret, but the exit status is 1. Keep the secret: it works once the
request is approved.`,
		Args:    cobra.ExactArgs(1),
		PreRunE: a.Requires(api.CreateToken.Operation),
		RunE: func(c *cobra.Command, args []string) (err error) {
			q.Name = args[0]
			if q.Roles, err = parseRoles(roles); err != nil {
				return err
			}
			if q.Days < 1 || q.Days > authn.MaxTokenDays {
				return base.UsageError("--days must be from 1 to %d", authn.MaxTokenDays)
			}
			made, err := createToken(c.Context(), a, q, file)
			if err != nil {
				return err
			}
			return showNewToken(a, made)
		},
	}

	f := c.Flags()
	f.StringVar(&q.Account, "account", "", "`name` of the account that the API token acts for")
	f.StringArrayVar(&roles, "role", nil, "`role`, or role=slot,slot; can be repeated")
	f.StringVar(&q.Client, "client", "", "`name` of the only client that it can request periods for, instead of roles")
	f.IntVar(&q.Days, "days", authn.DefaultTokenDays, "how many `days` it is valid")
	f.StringVar(&file, "file", "", "write the secret to this `file`, which must not exist")
	c.MarkFlagRequired("account")
	c.MarkFlagsOneRequired("role", "client")
	c.MarkFlagsMutuallyExclusive("role", "client")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingToken(a, c, args[0], q.Account, q.Client, roles)
	})
}

// createToken logs in and creates a token. If path is not empty, the secret goes there instead of into the result.
func createToken(ctx context.Context, a *base.App, q api.CreateTokenRequest, path string) (made api.CreateTokenResponse, err error) {
	if err := a.CheckHasPassword(ctx, q.Account); err != nil {
		return made, err
	}
	if q.Password, err = secretText(a, "Password of "+q.Account); err != nil {
		return made, err
	}

	create := func() error {
		return withOneTimePassword(a, &q.Credentials, func() (err error) {
			made, err = api.CreateToken.Call(ctx, a.Client(), q)
			return err
		})
	}

	if path == "" || files.IsStdout(path) {
		err = create()
		return made, err
	}

	// Save checks the file first, so that there is no token whose secret has nowhere to go.
	out := a.Output(path)
	out.MustBeNew = true
	asked := false
	err = files.Save(out, func(f *os.File) error {
		asked = true
		if err := create(); err != nil {
			return err
		}
		_, err := fmt.Fprintln(f, made.Secret)
		return err
	})
	switch {
	case err != nil && !asked:
		return made, fmt.Errorf("no API token was created: %w", err)
	case err != nil && made.Secret != "":
		return made, fmt.Errorf("the secret was not saved: %w. Remove the API token %s and create another", err, made.ID)
	case err != nil:
		return made, err
	}

	made.Secret = ""
	return made, nil
}

func showNewToken(a *base.App, made api.CreateTokenResponse) error {
	err := a.Print(made, func(row func(...any)) {
		if made.Secret != "" {
			row(made.Secret)
		}
	})
	if err != nil {
		return err
	}
	if made.Waits != "" { // still pending, so the command must not succeed
		return fmt.Errorf("keep the secret of the API token %s, which does not work yet: %s", made.ID, made.Waits)
	}

	_, err = fmt.Fprintf(a.Err, "Created the API token %s with the roles %s, valid until %s.\n",
		made.ID, base.Printable(tokenRights(made.Token)), tokenExpiry(made.Token))
	return err
}

func secretText(a *base.App, prompt string) (string, error) {
	s, err := a.Secrets(prompt)
	if err != nil {
		return "", err
	}
	return string(s[0]), nil
}

// withOneTimePassword calls send. If the account needs a one-time password, it asks for one and calls send again.
func withOneTimePassword(a *base.App, login *api.Credentials, send func() error) error {
	err := send()
	if api.CodeOf(err) != api.NeedsOneTimePassword {
		return err
	}
	if login.OneTimePassword, err = secretText(a, "Authenticator code of "+login.Account); err != nil {
		return err
	}
	return send()
}

func tokenShow(a *base.App) *cobra.Command {
	show := showOne(a, api.ListTokens, "API token", func(t authn.Token) string { return t.ID }, func(t authn.Token, row func(...any)) {
		row("API token", t.ID)
		row("Account", t.Account)
		row("Roles", tokenRights(t))
		row("Created", base.Ago(t.Created))
		row("Valid until", tokenExpiry(t))
	})

	return &cobra.Command{
		Use:   "show [API-TOKEN]",
		Short: "Show the account, roles and expiry of an API token; by default of the one in use",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return showCaller(c.Context(), a)
			}

			id, err := tokenID(c.Context(), a, args[0])
			if err != nil {
				return err
			}
			return show(c, []string{id})
		},
	}
}

func tokenRevoke(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "remove API-TOKEN",
		Aliases: []string{"revoke"},
		Short:   "Revoke an API token on all nodes, and remove it",
		Long:    `Revoke an API token on all nodes. Give its ID, or its name if no other API token has that name.`,
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			id, err := tokenID(c.Context(), a, args[0])
			if err != nil {
				return err
			}

			t, err := api.RevokeToken.Call(c.Context(), a.Client(), api.RevokeTokenRequest{ID: id})
			if err != nil {
				return err
			}

			a.Result = t
			fmt.Fprintf(a.Err, "Revoked the API token %s of %s.\n", t.ID, t.Account)
			if len(t.Offline) > 0 {
				return a.Found(c, "%s", words.TokenUnconfirmed(t.Offline))
			}
			return nil
		},
	}
	return base.AddCheckFlag(c, "a node has not confirmed the revocation")
}

// tokenID returns the ID of the token with the given name. Any other text is returned as it is.
func tokenID(ctx context.Context, a *base.App, name string) (string, error) {
	tokens, err := api.ListTokens.Call(ctx, a.Client(), api.Page{})
	if err != nil {
		return "", err
	}

	id := name
	owners := []string{}
	for _, t := range tokens {
		if t.Name == name {
			id = t.ID
			owners = append(owners, t.ID+" of "+t.Account)
		}
	}

	if len(owners) > 1 {
		return "", fmt.Errorf("several API tokens have this name, so give the ID: %s", strings.Join(owners, ", "))
	}
	return id, nil
}

// showCaller shows the API token in use, or else the user of the node's command line.
func showCaller(ctx context.Context, a *base.App) error {
	caller, err := api.GetCaller.Call(ctx, a.Client(), api.None{})
	return a.Show(caller, err, func(row func(...any)) {
		if t := caller.Token; t != nil {
			row("Account", caller.Name)
			row("API token", t.ID)
			row("Roles", tokenRights(*t))
			row("Valid until", tokenExpiry(*t))
		} else {
			row("User", caller.Name+", on the node's command line")
		}
		row("Node", caller.Node)
	})
}
