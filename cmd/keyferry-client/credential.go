package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/spf13/cobra"
)

func credentialCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "credential",
		Short: "Create and replace the file that the replicas of a client share",
		Long: `A client for replicas has one credential: a file for a Kubernetes or CI secret. Any
number of agents can use it with --credential. Everyone who has both the file and
the PIN can use the client's keys.`,
		Example: "  keyferry-client credential create credential.json",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(createCredentialCommand(), replaceCredentialCommand())
	return c
}

func createCredentialCommand() *cobra.Command {
	var o credentialOptions
	var pinFile string
	c := o.command(&cobra.Command{
		Use:   "create FILE",
		Short: "Write the credential of a client for replicas, with an enrollment code",
		Long: `Reads the enrollment code from the terminal or from standard input, writes the
credential to a new file, and shows the PIN that programs log in with. The PIN is shown only
once, and is not in the file.

If the command is interrupted, repeat it with the same code.`,
		Example: "  keyferry-client credential create credential.json",
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if files.IsStdin(pinFile) {
				return errors.New("standard input is for the enrollment code: give the PIN in a file")
			} else if c.Flags().Changed("pin-file") {
				if o.PIN, _, err = readPIN(c, pinFile); err != nil {
					return err
				}
			}
			return o.run(c, o.CheckCreate, o.Create, "Put it into the secret of the replicas.")
		},
	})

	c.Flags().StringVar(&pinFile, "pin-file", "", fmt.Sprintf("take the PIN (%d to %d random characters) from a `file`", agent.MinPIN, agent.MaxPIN))
	c.Flags().BoolVar(&o.End, "end-current", false, "end the credentials that the client has, so that copies fail until they get the new file")
	return c
}

func replaceCredentialCommand() *cobra.Command {
	var o credentialOptions
	c := o.command(&cobra.Command{
		Use:   "replace FILE",
		Short: "Replace the credential in a file, with a new enrollment code",
		Long: `Reads the enrollment code from the terminal or from standard input, and writes a new
credential to the file. The PIN stays. The credential that was in the file works
until it expires or until the next replacement, and running agents switch to the new
one when their file changes. So copies keep working while you distribute the file.

If the command is interrupted, repeat it with the same code.`,
		Example: "  keyferry-client credential replace credential.json",
		RunE: func(c *cobra.Command, _ []string) error {
			return o.run(c, o.CheckReplace, o.Replace, "Put it into the secret of the replicas. The PIN stays, and the previous credential still works.")
		},
	})

	c.Flags().BoolVar(&o.End, "end-other", false, "go on although copies still use another credential than the one in FILE; they then fail")
	return c
}

type credentialOptions struct {
	agent.CredentialFile
	asJSON bool
}

// command adds what both commands have.
func (o *credentialOptions) command(c *cobra.Command) *cobra.Command {
	c.Args = func(_ *cobra.Command, args []string) error {
		if len(args) != 1 || args[0] == "" || codePattern.MatchString(args[0]) {
			return errors.New("name one file, such as credential.json. The enrollment code is not an argument, because other users can see those: " +
				"paste it when asked")
		}
		o.Path = args[0]
		return nil
	}
	c.Flags().StringVar(&o.Address, "node", "", "reach the node that created the enrollment code at `HOST:PORT`, instead of the address in the code")
	formatFlag(c, &o.asJSON)
	return c
}

func (o *credentialOptions) run(c *cobra.Command, check func() error,
	write func(context.Context, p11client.EnrollmentCode, func(agent.Enrolled) error) error, next string) error {
	if err := check(); err != nil {
		return err
	}

	code, err := readCode(c)
	if err != nil {
		return err
	}

	return write(c.Context(), code, func(e agent.Enrolled) error {
		result := credentialResult{o.Path, e.Client, e.Cluster, e.Slot, e.PIN, e.Rights, e.CertificateUntil}
		if o.asJSON {
			return printJSON(c.OutOrStdout(), result)
		}
		return result.print(c.OutOrStdout(), next)
	})
}

type credentialResult struct {
	File    string            `json:"file"`
	Client  string            `json:"client"`
	Cluster string            `json:"cluster"`
	Token   string            `json:"token"`
	PIN     string            `json:"pin,omitempty"`
	Rights  []p11client.Right `json:"rights"`
	Expires time.Time         `json:"expires"`
}

func (r credentialResult) print(w io.Writer, next string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s has a new credential of the client %s of the cluster %s.\n%s\n", r.File, r.Client, r.Cluster, next)
	if r.PIN != "" {
		fmt.Fprintf(&b, "Store the PIN now: it is not shown again.\n\nPIN:     %s", r.PIN)
	}
	fmt.Fprintf(&b, "\nToken:   %s\nExpires: %s\n", r.Token, r.Expires.Format(time.DateOnly))
	_, err := io.WriteString(w, b.String())
	return err
}
