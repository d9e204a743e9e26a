package clientpages

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

const (
	httpsGuide    = "signing-requests"
	pkcs11Guide   = "pkcs11-clients"
	replicasGuide = "pkcs11-replicas"
)

// ClientCodePage shows the enrollment code of a PKCS#11 client. err is nil, or names the approval that is pending.
func ClientCodePage(made signing.Added, warnings []string, err error) base.Page {
	from := ""
	next := base.Crumb{Text: "Show client", Path: paths.SigningClient(made.Name)}
	if err != nil {
		from = " from its approval"
		next = base.Crumb{Text: "Back to programs", Path: base.ProgramsPath}
	}

	v := base.SecretView{Text: fmt.Sprintf("This enrollment code is valid for %.0f hours%s, and works once. It is not stored.", model.CodeLife.Hours(), from),
		Facts: []base.SecretFact{{Name: "Enrollment code", Value: made.EnrollmentCode, Class: "block"}}, Links: []base.Crumb{next},
		Commands: []base.Given{
			{Name: "1. On the machine of the program, install the client. On Debian or Ubuntu:", Value: "sudo apt install ./keyferry-client_*.deb"},
			{Name: "On RHEL or Amazon Linux:", Value: "sudo dnf install ./keyferry-client-*.rpm"},
			{Name: "2. Enroll, and paste the code. The command shows the PIN for the program:", Value: "sudo keyferry-client enroll"},
			{Name: "3. Give the program this PKCS#11 module:", Value: "/usr/lib/keyferry/keyferry-pkcs11.so"},
		}}

	guide := pkcs11Guide
	if made.Replicas {
		guide = replicasGuide
		v.Commands = []base.Given{
			{Name: "1. On a machine with the package keyferry-client, run this, and paste the code:", Value: signing.CredentialCommand(made.Client, time.Now())},
			{Name: "2. Put the file into the secret of the replicas. Each copy runs the program like this, or has the agent as a sidecar:",
				Value: "keyferry-client run --credential credential.json -- PROGRAM"},
		}
	}

	for _, w := range warnings {
		v.Notes = append(v.Notes, words.Sentence(w))
	}

	p := v.Page("Enrollment code of "+made.Name, base.ProgramsPath, err)
	p.Guide = guide
	return p
}

func newCodePage(c *base.Call) error { return showNewCode(c, base.NewForm("code", nil)) }

func showNewCode(c *base.Call, f *base.Form) error {
	client, err := managedClient(c)
	if err != nil {
		return err
	}

	title := "New enrollment code for "
	button := "Create code"
	use := "The machine that enrolls with the code gets the keys and rights of this client, and a new PIN."
	guide := "clients#enroll-again"
	if client.Replicas {
		use = "The code gives the replicas a new credential, with the keys and rights of this client."
		guide = replicasGuide + "#replace-the-credential"
	}
	if client.OnNodes {
		title = "New PIN for "
		button = "Create PIN"
		use = "The new PIN replaces the old one at once, also in the PIN file of each node."
		guide = onNodesGuide + "#replace-the-pin"
	}
	if client.Unseen {
		title = "First enrollment code for "
	}
	if client.Unseen && !client.PKCS11 {
		title = "Client secret for "
		button = "Create secret"
		use = "The program that has the secret gets the keys and rights of this client. The secret is shown once."
		guide = httpsGuide
	}

	path := paths.SigningClient(client.Name)
	return c.Show(base.Dialog{Title: title + client.Name, Nav: base.ProgramsPath,
		Crumbs: []base.Crumb{{Text: client.Name, Path: path}}, Back: path,
		Guide:  guide,
		Text:   []string{use},
		Action: path + "/code", Button: button, Once: true}.Page(f))
}

func createClientCode(c *base.Call) error {
	f := c.ReadForm("code")
	made, err := c.Member.Signing.NewCode(c.Request().Context(), c.Caller(), c.Param("name"))
	if err != nil && httperr.Approval(err) == "" {
		return c.ShowAgain(f, "", err, showNewCode)
	}
	if made.OnNodes {
		return showPIN(c, made, err)
	}
	if made.Token != "" {
		return c.Show(ClientSecretPage(made, signURL(c), c.Member.Signing.Warnings(made.Client), err))
	}
	return c.Show(ClientCodePage(made, c.Member.Signing.AllWarnings(made.Client), err))
}
