package clientcmd

import (
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func signingResume(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "resume CLIENT",
		Short: "Let a client sign again after a restore or a forced recovery",
		Long: `A restore and a forced recovery suspend all clients, because the revocation of one may be lost.
A resumed client signs with the same client secret or certificate as before. Resuming needs the same
approvals as creating a client.`,
		Args: cobra.ExactArgs(1),
		RunE: a.Saying("The client {} is resumed.", base.Call(a, api.ResumeSigningClient, base.FromArgs(signingClientRef), nil)),
	}
}
