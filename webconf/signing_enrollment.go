package webconf

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/keyferry/keyferry/webconf/paths"
)

const (
	httpsGuide    = "signing-requests"
	pkcs11Guide   = "pkcs11-clients"
	replicasGuide = "pkcs11-replicas"
)

// clientCodePage shows the enrollment code of a PKCS#11 client. err is nil, or names the approval that is pending.
func clientCodePage(made signing.Added, warnings []string, err error) page {
	from, next := "", crumb{"Show client", paths.SigningClient(made.Name)}
	if err != nil {
		from, next = " from its approval", crumb{"Back to programs", programsPath}
	}
	v := secretView{Text: fmt.Sprintf("This enrollment code is valid for %.0f hours%s, and works once. It is not stored.", cluster.CodeLife.Hours(), from),
		Facts: []secretFact{{"Enrollment code", made.EnrollmentCode, "block"}}, Links: []crumb{next},
		Commands: []given{
			{"1. On the machine of the program, install the client. On Debian or Ubuntu:", "sudo apt install ./keyferry-client_*.deb"},
			{"On RHEL or Amazon Linux:", "sudo dnf install ./keyferry-client-*.rpm"},
			{"2. Enroll, and paste the code. The command shows the PIN for the program:", "sudo keyferry-client enroll"},
			{"3. Give the program this PKCS#11 module:", "/usr/lib/keyferry/keyferry-pkcs11.so"},
		}}
	guide := pkcs11Guide
	if made.Replicas {
		guide, v.Commands = replicasGuide, []given{
			{"1. On a machine with the package keyferry-client, run this, and paste the code:", signing.CredentialCommand(made.SigningClient, time.Now())},
			{"2. Put the file into the secret of the replicas. Each copy runs the program like this, or has the agent as a sidecar:",
				"keyferry-client run --credential credential.json -- PROGRAM"},
		}
	}
	for _, w := range warnings {
		v.Notes = append(v.Notes, words.Sentence(w))
	}
	p := v.page("Enrollment code of "+made.Name, programsPath, err)
	p.Guide = guide
	return p
}

func newCodePage(c *call) error { return showNewCode(c, newForm("code", nil)) }

func showNewCode(c *call, f *form) error {
	client, err := c.managedClient()
	if err != nil {
		return err
	}
	use, guide := "The machine that enrolls with the code gets the keys and rights of this client, and a new PIN.", "clients#enroll-again"
	if client.Replicas {
		use, guide = "The code gives the replicas a new credential, with the keys and rights of this client.", replicasGuide+"#replace-the-credential"
	}
	effect := "An earlier code stops working."
	switch {
	case client.Suspended:
		effect = "This ends the suspension. The credential from before the restore never works again."
	case client.Enrolled() && client.Replicas:
		effect = "The current credential keeps working after it is replaced, so that no copy fails. If it was exposed, revoke the client instead."
	case client.Enrolled():
		effect = fmt.Sprintf("The machine %s keeps its access until the code is used. If it was stolen, revoke the client instead.", client.Machine.Name)
	}
	path := paths.SigningClient(client.Name)
	return c.show(dialog{Title: "New enrollment code for " + client.Name, Nav: programsPath, Crumbs: []crumb{{client.Name, path}}, Back: path,
		Guide:  guide,
		Text:   []string{use, effect},
		Action: path + "/code", Button: "Create code"}.page(f))
}

func createClientCode(c *call) error {
	f := c.readForm("code")
	made, err := c.m.Signing.NewCode(c.Request().Context(), c.actor, c.Param("name"))
	if err != nil && httperr.Approval(err) == "" {
		return c.again(f, "", err, showNewCode)
	}
	return c.show(clientCodePage(made, c.m.Signing.AllWarnings(made.SigningClient), err))
}
