package nodepages

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/offlineowner"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

const offlinePath = "/identity/offline"

// An OfflineView is the data of the page that exchanges files with an offline owner key.
type OfflineView struct {
	Fingerprint string   // of the requests
	Holder      string   // the node with the owner key, if there is one
	Awaited     []string // while the owner is replaced
}

func offlinePage(c *base.Call) error { return showOffline(c, base.NewForm("answer", nil)) }

func showOffline(c *base.Call, f *base.Form) error {
	requests, err := offlineowner.Requests(c.Member.State(), nil)
	if err != nil {
		return httperr.Expose(err)
	}

	v := OfflineView{Holder: c.Member.OwnerKeyNode(), Awaited: c.Member.Identities().Awaited}
	if v.Fingerprint, err = requests.Fingerprint(); err != nil {
		return err
	}
	return c.Show(base.Page{Name: "owner-offline", Title: "Offline owner key", Nav: "/identity", Guide: "identity#keep-the-owner-key-offline",
		Form: f, Data: v})
}

func requestsFile(c *base.Call) error {
	requests, err := c.Member.IdentityRequests(c.Request().Context())
	if err != nil {
		return httperr.Expose(err)
	}

	httpserve.Attach(c, "requests.pem")
	return c.Blob(http.StatusOK, "application/x-pem-file", requests.Encode())
}

// installAnswer gives all nodes their certificates. If the answer replaces the owner, it first wants the name of the cluster typed.
func installAnswer(c *base.Call) error {
	f := c.ReadForm("answer")
	answer, err := identity.DecodeAnswer(c.FileOrText(f, "certificates"))
	if err != nil {
		f.Fail("file", "%s", words.Sentence(err.Error()))
		return showOffline(c, f)
	}

	cluster := c.Member.Identity.ClusterName()
	in, err := c.Member.InstallCertificates(c.Request().Context(), c.Caller(), answer, f.Text("name") == cluster)
	if _, unconfirmed := errors.AsType[*acts.Unconfirmed](err); unconfirmed {
		if f.Text("certificates") != "" {
			f.Fail("name", "To replace the owner, type the name of the cluster: %s.", cluster)
		}
		return c.Show(newOwnerDialog(cluster, answer).Page(f))
	}
	if err != nil {
		return c.ShowAgain(f, "file", err, showOffline)
	}
	return afterInstallation(c, in)
}

func newOwnerDialog(cluster string, answer identity.Answer) base.Dialog {
	return base.Dialog{Title: "Replace the owner of " + cluster, Nav: "/identity", Back: offlinePath, Action: offlinePath, Button: "Replace owner", Danger: true,
		Text: []string{"This file is from a new owner. The offline machine must have shown the same SHA-256 for it:", identity.Fingerprint(answer.Owner),
			"All nodes get their new certificates, and the old owner key is destroyed if it is on a node. " +
				"If the cluster has a recovery code, automatic backups then wait until you enter it."},
		Warning: "This cannot be cancelled.",
		Hidden:  []base.Given{{Name: "certificates", Value: string(answer.Encode())}},
		Fields:  []base.Input{base.ConfirmNameInput(cluster)}}
}

// afterInstallation leads to what is left: the nodes that have failed, the approvals, or the recovery code.
func afterInstallation(c *base.Call, in node.Installation) error {
	if left := in.Left(); len(left) > 0 {
		for _, n := range left {
			c.Warn(words.Sentence(fmt.Sprintf("The certificate is not installed on %s: %s", n.Node, n.Problem)))
		}
		note := "When the cause is gone, upload the same file again."
		if next := in.NextStep(); next != "" {
			note += " " + words.Sentence(next)
		}
		return c.Done(offlinePath, note)
	}
	if next := in.NextStep(); next != "" {
		return c.Done("/approvals", words.Sentence(next))
	}
	isNew := func(n node.InstallResult) bool { return n.Result == "installed" }
	if !in.Replaces && !slices.ContainsFunc(in.Nodes, isNew) {
		return c.Done("/identity", "Nothing has changed: the nodes in this file already have their certificates.")
	}
	if !in.Replaces {
		return c.Done("/identity", "The certificates are installed.")
	}

	const replaced = "The owner has been replaced. Give programs the new owner.pem, and browsers the new authority."
	if c.Member.State().Backup.Code.Digest() == "" {
		return c.Done("/identity", replaced)
	}
	return c.Done(paths.Backups, replaced+" Now enter the recovery code, which must confirm the new owner.")
}
