package nodecmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/spf13/cobra"
)

// certifiedFlags name the certificates of a node whose owner key is elsewhere, and the token for its identity.
type certifiedFlags struct{ owner, identity, adminToken string }

func (f *certifiedFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.owner, "owner", "", "`file` with the owner certificate, if the owner key is not on a node")
	c.Flags().StringVar(&f.identity, "identity", "", "`file` with the certificate that this owner issued for the node")
	f.addToken(c)
	c.MarkFlagsRequiredTogether("owner", "identity")
}

func (f *certifiedFlags) addToken(c *cobra.Command) {
	c.Flags().StringVar(&f.adminToken, "admin-token", "", "use the existing `token` with this label or serial number for the node's identity")
}

// read reads the certificates, if any are named, and asks for the code of the token.
func (f *certifiedFlags) read(a *base.App) (id api.NewIdentity, err error) {
	if id.Owner, err = chainText(f.owner); err != nil {
		return id, err
	}
	if id.Identity, err = chainText(f.identity); err != nil {
		return id, err
	}
	id.AdminLogin, err = f.login(a)
	return id, err
}

// login asks for the code of the token, if one is named.
func (f *certifiedFlags) login(a *base.App) (api.AdminLogin, error) {
	if f.adminToken == "" {
		return api.AdminLogin{}, nil
	}
	code, err := a.Secrets("Authentication code of token " + f.adminToken)
	if err != nil {
		return api.AdminLogin{}, err
	}
	return api.AdminLogin{AdminToken: f.adminToken, AdminCode: code[0]}, nil
}

// chainText reads a file with a certificate and perhaps its owner's, in whatever form, and gives it in PEM: the daemon takes
// text, and a private key by mistake goes nowhere. Without a file, the text is empty.
func chainText(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	chain, err := identity.ReadChain(file)
	if err != nil {
		return "", err
	}
	return string(identity.EncodeCertificates(chain...)), nil
}
