package nodecmd

import (
	"cmp"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/spf13/cobra"
)

// certifiedFlags name the certificates of a node whose owner key is elsewhere, and the token for its identity.
type certifiedFlags struct{ owner, identity, adminToken string }

func (f *certifiedFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.owner, "owner", "", "`file` with the owner certificate, if that of --identity lacks it")
	c.Flags().StringVar(&f.identity, "identity", "", "`file` with the answer of an offline owner key")
	f.addToken(c)
}

func (f *certifiedFlags) addToken(c *cobra.Command) {
	c.Flags().StringVar(&f.adminToken, "admin-token", "", "use the existing `token` with this label or serial number for the node's identity")
}

// read reads the certificates, if any are named, and asks for the code of the token.
func (f *certifiedFlags) read(a *base.App) (id api.NewIdentity, err error) {
	if f.owner+f.identity != "" {
		if id.Identity, err = f.answer(); err != nil {
			return id, err
		}
	}
	id.AdminLogin, err = f.login(a)
	return id, err
}

// answer returns the certificates of both flags in PEM.
func (f *certifiedFlags) answer() (string, error) {
	if f.identity == "" {
		return "", base.UsageError("--owner needs --identity")
	}

	names := []string{f.identity}
	if f.owner != "" {
		names = append(names, f.owner)
	}
	answer, err := readAnswer(names...)
	if err != nil {
		return "", err
	}
	return string(answer.Encode()), nil
}

// ownerFile names the file that has the owner's certificate, if there is one.
func (f *certifiedFlags) ownerFile() string { return cmp.Or(f.owner, f.identity) }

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
