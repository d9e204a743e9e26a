package clientcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// ClientsCommand returns "keyferry clients".
func ClientsCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "clients",
		Short: "List the programs that use keys through Keyferry; create, open, close and remove them",
		Long: `A client is a program that uses the keys of one slot, with Keyferry's PKCS#11 module or over HTTPS.
It runs on the nodes or on another machine, and needs no authentication code.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ListSigningClients, nil, func(list []signing.ClientStatus, row func(...any)) {
			row("CLIENT", "SLOT", "KEYS", "PURPOSES", "LOGIN", "VALID UNTIL", "SIGNATURES", "LAST", "RIGHTS", "NODES", "",
				base.IfEmpty("No clients were found."))
			for _, c := range list {
				by := "secret"
				all := c.Total()
				last := "-"
				nodes := c.Reached()

				switch {
				case c.OnNodes:
					by = "on-nodes"
					nodes = c.ReadyNodes()
				case c.Replicas:
					by = "replicas"
				case c.PKCS11:
					by = "pkcs11"
				case c.Certificate != "":
					by = "certificate"
				}

				if !c.LastUse.IsZero() {
					last = base.Ago(c.LastUse)
				}
				row(c.Name, c.Slot, words.ClientKeys(c.Client), strings.Join(c.Uses, ","), by, c.Until.Local().Format(time.DateOnly), all.Count, last,
					strings.Join(c.Granted(), ","), cmp.Or(strings.Join(nodes, ","), "-"), clientNote(c))
			}
		}),
	}

	c.AddCommand(signingShow(a), signingAdd(a), signingChange(a), signingCode(a), signingOpen(a), signingRun(a), signingClose(a), signingRevoke(a))
	return c
}

// clientNotes are for the states that need attention.
var clientNotes = map[signing.ClientState]string{
	signing.ClientExpired:      "expired",
	signing.AwaitsSecret:       "an API token has created it: its owner must collect the secret in WebConf",
	signing.AwaitsEnrollment:   "waiting for enrollment",
	signing.CodeExpired:        "its enrollment code has expired or ended: create a new one",
	signing.CertificateExpired: "its certificate has expired: enroll it again",
	signing.NoContact:          "no node has heard from it recently",
	signing.PartContact:        "not in contact with all nodes of its slot",
}

func clientNote(c signing.ClientStatus) string {
	if c.State == signing.ClientClosed && c.Ended() {
		return "its client secret was exposed: remove it, and create it again"
	}

	var notes []string
	switch {
	case c.State == signing.ClientExpired:
	case c.AwaitsDecision():
		notes = append(notes, "closed by a restore or a forced recovery: open or remove it")
	case c.Closed:
		notes = append(notes, "closed")
	case c.InPeriod():
		notes = append(notes, "open until "+c.OpenUntil.Local().Format(time.DateTime))
	}

	if c.CredentialAdvice != "" {
		notes = append(notes, "its copies need a new credential")
	} else if note := clientNotes[c.State]; note != "" {
		notes = append(notes, note)
	}
	return strings.Join(notes, "; ")
}

func contactWords(c model.Contact) string {
	if c.Seen.IsZero() {
		return "no contact reported"
	}
	words := "last contact " + base.Ago(c.Seen)
	if !c.Used.IsZero() {
		words += ", last use " + base.Ago(c.Used)
	}
	if c.WrongPINs > 0 {
		words += fmt.Sprintf(", wrong PINs: %d", c.WrongPINs)
	}
	return words
}

func usesOfKeysFlag(c *cobra.Command, value *bool) {
	c.Flags().BoolVar(value, "purposes-of-keys", false, "allow the purposes that the named keys have now")
	c.MarkFlagsMutuallyExclusive("purpose", "purposes-of-keys")
}

const (
	strictest    = "strictest"
	newKeysUsage = "`purpose` of the keys that it creates: ca, ocsp, other, or the strictest that it may use"
)

// newKeysValue converts the value of --new-keys for the API.
func newKeysValue(flag string) string {
	if flag == strictest {
		return ""
	}
	return flag
}

const rightsUsage = "its `rights`: sign, decrypt; for a PKCS#11 client also derive, aes, wrap, hmac, " +
	"create, create-single, certificates, rename, delete"

func signingClientRef(args []string) api.SigningClientRef { return api.SigningClientRef{Name: args[0]} }
