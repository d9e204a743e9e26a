package webconf

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

var fourSlots = []string{"domain", "generated", "manual", "shared"}

// loseFourSlots sets up three nodes with a key in each slot, and destroys them. It returns a backup and its recovery code.
func loseFourSlots(t *testing.T) (file, code string, lost *state.State) {
	ctx := t.Context()
	nodes := newCluster(t, 3)
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	code = shownCode.FindString(b.post("/backups/code").body)
	b.follow(b.post("/backups/code/confirm", "code", code)).wants(t, http.StatusOK, "The recovery code is correct")

	for _, label := range fourSlots {
		for _, n := range nodes {
			nodetest.CatchUp(t, a.Member, n.Member)
			slot := slots.NewSlot{Label: label, Mode: model.Generated, Sync: model.Automatic, Domain: label == "domain"}
			if label == "manual" {
				slot.Mode = model.Manual
				slot.Code = []byte(testCode)
			}
			succeeds(t, n.Slots.Create(ctx, root, slot))
		}
		_, err := a.Issuing.Create(ctx, root, label, issuing.NewKey{Label: label, Kind: model.UseCA, Uncertified: true})
		succeeds(t, err)
	}

	for _, name := range []string{"anna", "bert"} {
		c := a.colleague(t, name, model.RoleGrant{Role: model.CryptoUser})
		c.follow(c.post("/account/custodian", "new", testPassphrase, "again", testPassphrase))
	}
	succeeds(t, a.Custody.Publish(ctx, root, custody.NewCustody{Slot: "shared", Threshold: 2, Holders: []string{"anna", "bert"}}))
	a.giveShares(t)
	eventually(t, "each node has all keys", func() bool { return strings.Count(protections(a.State()), "\n") == 3*len(fourSlots) })

	file = filepath.Join(t.TempDir(), "backup.tar")
	succeeds(t, os.WriteFile(file, []byte(b.post("/backups/file").body), 0o600))
	lost = a.State()
	for _, n := range nodes {
		n.Node().Close()
		succeeds(t, os.RemoveAll(filepath.Dir(n.soft.Env["SOFTHSM2_CONF"])))
	}
	return file, code, lost
}

// A countedVisit counts the clicks of a person.
type countedVisit struct {
	visit
	clicks int
}

func (v *countedVisit) click(words string) {
	v.t.Helper()
	v.clicks++
	v.press("main", words)
}

// setsUp opens a new node with its setup code, and chooses what it is to do.
func (v *countedVisit) setsUp(a *appliance, empty *node.Node, choice string) {
	v.t.Helper()
	code, err := empty.Entrance().NewCode()
	succeeds(v.t, err)
	v.site = a.site.URL
	v.open("/")
	v.fill("start-code", code)
	v.click("Continue")
	v.click(choice)
}

// awaitFlow waits until no node works, and each has finished some slots. It then shows the page of the restore.
func (v *countedVisit) awaitFlow(a *appliance, nodes, done int) {
	v.t.Helper()
	v.do(chromedp.Navigate("about:blank")) // the page would reload itself meanwhile
	var flow restoreflow.View
	defer func() {
		if v.t.Failed() {
			v.t.Logf("%+v", flow)
		}
	}()

	eventually(v.t, fmt.Sprint(done, " slots are restored on ", nodes, " nodes"), func() bool {
		flow, _ = a.Node().RestoreFlow().Overview(v.t.Context(), root.Actor)
		all := restoreflow.View{Steps: flow.AllSteps()}
		return all.Count(restoreflow.Done) == nodes*done && all.Count(restoreflow.Working) == 0
	})
	v.site = a.site.URL
	v.open(base.RestoreFlowPath)
}

// TestAllNodesInOneFlowInABrowser: three empty nodes get a generated, a manual and a shared slot and a key domain back in at most 20
// clicks. Each code is entered once, and each custodian comes once.
func TestAllNodesInOneFlowInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	c.do(chromedp.EmulateViewport(1440, 900))
	file, code, lost := loseFourSlots(t)
	v := &countedVisit{visit: visit{chromium: c}}
	a := v.restoreFirstNode(file, code)

	v.sees("main", "Include these nodes", "node2 (when it has joined)", "Each gets the recovery code if it must join a key domain")
	v.inspect("restore-nodes-ask")
	for _, label := range []string{"manual", "shared"} {
		v.fill(fmt.Sprintf("flow-new-code-%x", label), testCode, fmt.Sprintf("flow-again-new-code-%x", label), testCode)
	}
	v.click("Continue restore")

	v.awaitFlow(a, 1, 3)
	v.sees("main", "2 nodes still to join", "Wait until each node has its token")
	v.inspect("restore-nodes-expected")
	v.click("Invite the other nodes")
	v.inspect("restore-nodes-invitations")
	invitations := evaluate[[]string](c, `[...document.querySelectorAll("dd code")].map(e => e.textContent)`)
	v.clicks += len(invitations) // to copy them
	v.click("Back to the restore")

	nodes := []*appliance{a, v.joins("node2", invitations[0]), v.joins("node3", invitations[1])}
	v.awaitFlow(a, 3, 3)
	v.sees("main", "Slots on node3", "That serves all nodes at once")
	v.inspect("restore-nodes-custodians")
	v.click("Enable custodians")
	if v.clicks > 20 {
		t.Errorf("the restore took %d clicks", v.clicks)
	}
	t.Logf("%d clicks", v.clicks)

	v.checklistLeadsBack()
	for _, name := range []string{"anna", "bert"} {
		b := a.browser(t)
		b.post("/login", "name", name, "password", testPassword).wants(t, http.StatusSeeOther)
		job := b.post("/activate", "passphrase", testPassphrase).location()
		_, err := a.Jobs.Await(t.Context(), path.Base(job))
		succeeds(t, err)
	}

	v.awaitFlow(a, 3, 4)
	v.sees("main", "All nodes have their slots and keys")
	v.inspect("restore-nodes-done")
	eventually(t, "the keys have their protections", func() bool { return protections(a.State()) == protections(lost) })
	for _, n := range nodes {
		eventually(t, n.Name()+" has forgotten the codes", func() bool {
			flow, err := n.Node().RestoreFlow().View(t.Context(), root.Actor)
			return err == nil && flow.Until.IsZero()
		})
		for _, label := range fourSlots {
			n.signsWith(t, label)
		}
	}
}

// restoreFirstNode goes from the first page of node1 to the page of its slots.
func (v *countedVisit) restoreFirstNode(file, code string) *appliance {
	a, empty := newAppliance(v.t, "node1")
	v.setsUp(a, empty, "Restore a cluster")
	v.do(chromedp.SetUploadFiles(chromedp.ID("file-package"), []string{file}))
	v.clicks++
	v.click("Upload backups")
	v.fill("code-code", code)
	v.click("Open backup")
	v.fill("restore-name1", testAccount, "restore-password1", testPassword)
	v.click("Restore cluster")

	v.do(chromedp.WaitVisible(chromedp.ID("next")))
	openConsole(v.chromium)
	v.clicks++
	var err error
	a.Member, err = empty.Member()
	succeeds(v.t, err)
	v.fill("login-name", testAccount, "login-password", testPassword)
	v.click("Log in")
	return a
}

func (v *countedVisit) joins(name, invitation string) *appliance {
	a, empty := newAppliance(v.t, name)
	v.setsUp(a, empty, "Join a cluster")
	v.fill("invited-invitation", invitation)
	v.click("Join cluster")
	eventually(v.t, name+" has joined", func() bool {
		var err error
		a.Member, err = empty.Member()
		return err == nil && a.State().Nodes[name].Status == model.Connected
	})
	return a
}

// checklistLeadsBack checks that the button in a banner keeps the color of its kind. An accessibility check skips text in the color of
// its background.
func (v *countedVisit) checklistLeadsBack() {
	v.open(paths.Checklist)
	v.theme("light")
	v.sees("main", "Continue restore")
	v.inspect("restore-nodes-checklist")
	if evaluate[bool](v.chromium, `(s => s.color == s.backgroundColor)(getComputedStyle(document.querySelector(".banner .btn.primary")))`) {
		v.t.Error("the button that continues the restore has the color of its text")
	}
}
