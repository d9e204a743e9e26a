package base

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/keyferry/keyferry/identity"
	"github.com/spf13/cobra"
)

// SecretsNotCompared is the note on an existing destination or recipient. No node reveals whether a secret is the stored one.
const SecretsNotCompared = "Its secrets were not compared: to change them, use --replace."

// OutboundFlags are those that the creation of a destination and of a recipient share.
type OutboundFlags struct {
	issuersFile string
	Replace     bool
}

// AddFlags adds --issuer-file and --replace to a command.
func (o *OutboundFlags) AddFlags(c *cobra.Command) {
	o.AddIssuerFlag(c)
	c.Flags().BoolVar(&o.Replace, "replace", false, "if NAME exists, change the settings that you name, and keep the others")
}

// AddIssuerFlag adds only --issuer-file.
func (o *OutboundFlags) AddIssuerFlag(c *cobra.Command) {
	c.Flags().StringVar(&o.issuersFile, "issuer-file", "", "`file` with the certificate of the server's CA, if the nodes do not trust that CA")
}

// Read returns the issuers as PEM, or nil if they are not named. version is the one that the request must find: zero for a new entry, or nil
// with --replace.
func (o *OutboundFlags) Read(c *cobra.Command) (issuers *string, version *uint64, err error) {
	if !o.Replace {
		version = new(uint64)
	}

	switch {
	case !c.Flags().Changed("issuer-file"):
		return nil, version, nil
	case o.issuersFile == "" && o.Replace:
		return new(""), version, nil
	case o.issuersFile == "":
		return nil, nil, UsageError("--issuer-file is empty: name a file, or leave the flag out")
	}

	content, err := readSmall(o.issuersFile)
	if err == nil && strings.TrimSpace(string(content)) == "" {
		err = fmt.Errorf("%s is empty: --issuer-file needs the certificate of the server's issuer", o.issuersFile)
	}
	return new(string(identity.PEM(content))), version, err
}

// Secret asks for a secret. With --replace, an empty line or the end of the input returns "", which keeps the stored one.
func (o *OutboundFlags) Secret(a *App, prompt string) (string, error) {
	if o.Replace {
		prompt += " (empty to keep it)"
	}

	lines, err := a.Secrets(prompt)
	switch {
	case o.Replace && errors.Is(err, io.EOF):
		return "", nil
	case err != nil:
		return "", err
	}
	return string(lines[0]), nil
}
