package certcmd

import (
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// KeyVerbs returns the verbs of "keys" that concern certificates and revocation lists.
func KeyVerbs(a *base.App) []*cobra.Command {
	return []*cobra.Command{
		keysCertify(a), keysRequest(a), keysSignRequest(a),
		keysCertificate(a), keysImportCertificate(a), keysWriteCertificate(a), keysCertificateHistory(a),
		keysCRL(a),
	}
}
