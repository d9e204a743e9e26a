package clientcmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/spf13/cobra"
)

// showCredential prints a token or code, also while its approval is pending.
func showCredential(a *base.App, made api.AddSigningClientResponse, err error) error {
	err = a.Show(made, err, func(row func(...any)) {
		row("Client", made.Name)
		row("Valid until", made.Until.Local().Format(time.DateTime))
		if made.Closed && !made.InDoubt() {
			row("State", "closed")
		}
		if made.OwnKeys {
			row("Keys", "only those that it creates")
		}
		if made.Token != "" {
			row("Client secret", made.Token)
		}
		if made.PIN != "" {
			row("Rights", strings.Join(made.Granted(), ","))
			row("PIN", made.PIN)
			setupRows(made.Client, made.Setup, row)
		}
		if made.EnrollmentCode != "" {
			row("Rights", strings.Join(made.Granted(), ","))
			row("Enrollment code", made.EnrollmentCode)
			row("Next step", fmt.Sprintf("run %s within %.0f hours, and paste the enrollment code", codeCommand(made.Client), model.CodeLife.Hours()))
		}
		for _, w := range made.Warnings {
			row("Warning", w)
		}
	})
	if err == nil && made.Waits != "" { // still pending, so the command must not succeed
		return errors.New(made.Waits)
	}
	if err != nil {
		return err
	}

	for _, node := range slices.Sorted(maps.Keys(made.Agents)) {
		if made.Agents[node].Problem != "" {
			return fmt.Errorf("the client %s has this PIN, but programs on %s cannot use it until the cause in the warning is removed", made.Name, node)
		}
	}
	return nil
}

// codeCommand returns the command that takes a client's new enrollment code.
func codeCommand(c model.Client) string {
	if c.Replicas {
		return `"` + signing.CredentialCommand(c, time.Now()) + `"`
	}
	return `"sudo keyferry-client enroll" on the program's machine`
}

func signingCode(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "new-code CLIENT",
		Short: "Create a new enrollment code or PIN for a PKCS#11 client",
		Long: `Create a new enrollment code for a PKCS#11 client: when its machine is replaced, its PIN is lost,
its certificate has expired, or the cluster was restored. The current machine works until the code
is used. This needs the same approvals as creating a client. A client that was closed on purpose
stays closed.

If a restore has closed the client, the current machine loses its access at once. The client is then
opened, if the backup has it as open without a time limit.

For a client for replicas, give the code to "keyferry-client credential replace", which replaces the
credential that the copies share.

A client on the nodes gets a new PIN instead of a code. Its old PIN stops working at once.
An HTTPS client that an API token has created gets its first client secret.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			credential, err := api.CreateEnrollmentCode.Call(c.Context(), a.Client(), signingClientRef(args))
			return showCredential(a, credential, err)
		},
	}
}
