package webconf

import (
	"crypto"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func flowPages(text string) []base.Page {
	v := restoreflow.View{Restored: true, Unlocked: true, Until: time.Now().Add(time.Hour), By: model.Actor{Kind: model.ByAccount, Name: text}}
	done := backuppages.FlowPageOf(backuppages.NewFlowView(v, nil), nil)
	for _, need := range []restoreflow.Need{restoreflow.NewCode, restoreflow.Code, restoreflow.Module, restoreflow.Files, restoreflow.Person} {
		v.Steps = append(v.Steps, restoreflow.Step{Slot: text, State: restoreflow.Waiting, Need: need, Outdated: true, Text: text, Problems: []string{text}})
	}
	v.Nodes = []restoreflow.NodeView{{Node: "node2", State: restoreflow.Waiting, Joined: true, Problem: text, Steps: v.Steps}, {Node: "node3"}}
	return []base.Page{done, backuppages.FlowPageOf(backuppages.NewFlowView(v, []string{text}), nil)}
}

var eightSlots = []string{"code", "domain", "escrow", "manual", "root", "sealed", "shared", "web"}

func succeeds(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// giveShares lets the custodians come until the shared slot is open on all nodes that have it.
func (a *appliance) giveShares(t *testing.T) {
	t.Helper()
	eventually(t, "the custodians have set their code", func() bool {
		for _, name := range []string{"anna", "bert"} {
			if job, err := a.Custody.Activate(t.Context(), callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: name}),
				custody.Activation{Passphrase: []byte(testPassphrase)}); err == nil {
				_, _ = a.Jobs.Wait(t.Context(), job) // the seats show the result
			}
		}
		return !slices.ContainsFunc(slices.Collect(maps.Values(a.State().Slots["shared"].Seats)), func(s model.Seat) bool { return s.Mode != model.Shared })
	})
}

// protections describes the tokens and keys of a cluster.
func protections(s *state.State) string {
	var lines []string
	for label, slot := range s.Slots {
		for node, seat := range slot.Seats {
			for fp, h := range s.Keys[label][node].List().All() {
				lines = append(lines, fmt.Sprintln(label, node, seat.Mode, seat.Domain, seat.Waits, fp, h.Label, h.Use, h.Extractable, h.Protected, s.Escrow.Keys[fp].Slot))
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// loseEightSlots sets up three nodes, and destroys them. The newest backups lack the root key and the sealed one.
func loseEightSlots(t *testing.T) (nas, code string, lost *state.State) {
	ctx := t.Context()
	nas = t.TempDir()
	nodes := newCluster(t, 3, storingIn(nas))
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	code = shownCode.FindString(b.post("/backups/code").body)
	b.follow(b.post("/backups/code/confirm", "code", code)).wants(t, http.StatusOK, "The recovery code is correct")

	for _, label := range eightSlots {
		for _, n := range nodes {
			nodetest.CatchUp(t, a.Member, n.Member)
			slot := slots.NewSlot{Label: label, Mode: model.Generated, Sync: model.Automatic, Domain: label == "domain"}
			if label == "manual" || label == "root" {
				slot.Mode = model.Manual
				slot.Code = []byte(testCode)
			}
			succeeds(t, n.Slots.Create(ctx, root, slot))
		}
		_, err := a.Issuing.Create(ctx, root, label, issuing.NewKey{Label: label, Kind: model.UseCA, Uncertified: true})
		succeeds(t, err)
	}

	_, err := a.Slots.SetSettings(ctx, root, &commands.SetSlotSettings{Slot: "escrow", Uses: model.Uses(), Accounts: model.AllAccounts})
	succeeds(t, err)
	_, err = a.Escrow.CreateMaster(ctx, root, escrow.NewMaster{Slot: "escrow", Label: "master", Active: true})
	succeeds(t, err, a.Escrow.Take(ctx, root, "web", catalog.OfSlot(a.State(), "web")[0].Fingerprint))
	for _, name := range []string{"anna", "bert"} {
		c := a.colleague(t, name, model.RoleGrant{Role: model.CryptoUser})
		c.follow(c.post("/account/custodian", "new", testPassphrase, "again", testPassphrase))
	}

	succeeds(t, a.Custody.Publish(ctx, root, custody.NewCustody{Slot: "shared", Threshold: 2, Holders: []string{"anna", "bert"}}))
	a.giveShares(t)
	eventually(t, "each node has all keys", func() bool { return strings.Count(protections(a.State()), "\n") == 3*9 })
	succeeds(t, os.WriteFile(nas+"/earlier.tar", []byte(b.post("/backups/file").body), 0o600),
		a.Sync.SetPolicy(ctx, root, "sealed", model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true}, nil))
	eventually(t, "the key is sealed", func() bool { return strings.Count(protections(a.State()), "sealed ca false") == 3 })
	for _, n := range nodes {
		succeeds(t, n.Slots.Deactivate(ctx, root, "root"))
	}

	succeeds(t, os.WriteFile(nas+"/newest.tar", []byte(b.post("/backups/file").body), 0o600))
	lost = a.State()
	for _, n := range nodes {
		n.Node().Close()
		succeeds(t, os.RemoveAll(filepath.Dir(n.soft.Env["SOFTHSM2_CONF"])))
	}
	return nas, code, lost
}

// rests waits until the flow has finished some slots, and works on none.
func (a *appliance) rests(t *testing.T, done int) {
	t.Helper()
	var v restoreflow.View
	defer func() {
		if t.Failed() {
			t.Logf("%s: %+v", a.Name(), v.Steps)
		}
	}()
	eventually(t, fmt.Sprint(done, " slots are restored"), func() bool {
		v, _ = a.Node().RestoreFlow().View(t.Context(), root.Actor)
		return v.Count(restoreflow.Done) == done && v.Count(restoreflow.Working) == 0
	})
}

func (v visit) chooseCodes() {
	v.t.Helper()
	for _, label := range []string{"manual", "root", "shared"} {
		v.fill(fmt.Sprintf("flow-new-code-%x", label), testCode, fmt.Sprintf("flow-again-new-code-%x", label), testCode)
	}
}

// TestGuidedRestoreInABrowser: the first node gets eight slots with one entry of the recovery code and nine clicks, apart from the
// custodians. Then all keys sign on three nodes, with their protections.
func TestGuidedRestoreInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	c.do(chromedp.EmulateViewport(1440, 900))
	nas, code, lost := loseEightSlots(t)
	a, empty := newAppliance(t, "node1", storingIn(nas))
	v := visit{c, a.site.URL}
	setup, err := empty.Entrance().NewCode()
	files, _ := filepath.Glob(nas + "/*.tar")
	succeeds(t, err)
	v.open("/")
	v.fill("start-code", setup)
	v.press("main", "Continue")
	v.press("main", "Restore a cluster")
	v.do(chromedp.SetUploadFiles(chromedp.ID("file-package"), files))
	v.press("main", "Upload backups")
	v.inspect("restore-files")
	v.fill("code-code", code)
	v.press("main", "Open backups")
	v.sees("main", "No key is missing", "2 of the custodians anna and bert")
	v.inspect("restore-plan")
	v.fill("restore-name1", testAccount, "restore-password1", testPassword)
	v.press("main", "Restore cluster")
	v.do(chromedp.WaitVisible(chromedp.ID("next")))
	openConsole(c)
	a.Member, err = empty.Member()
	succeeds(t, err)
	v.fill("login-name", testAccount, "login-password", testPassword)
	v.press("main", "Log in")
	v.inspect("restore-slots")
	v.chooseCodes()
	evaluate[bool](c, `[...document.getElementsByName("include")].every(e => !(e.checked = false))`) // each node gets its codes on its own page
	v.press("main", "Continue restore")
	v.open(paths.Checklist) // the page is not needed
	a.rests(t, 7)
	v.open(base.RestoreFlowPath)
	v.sees("main", "7 of 8 slots finished", "Enable their accounts first")
	v.inspect("restore-waiting")
	a.loggedIn(t).post("/backups/accounts", "account", "anna", "account", "bert").wants(t, http.StatusSeeOther)
	a.giveShares(t)
	a.rests(t, 8)

	nodes := []*appliance{a}
	for _, name := range []string{"node2", "node3"} {
		n, empty := newAppliance(t, name, storingIn(nas))
		invitation, err := a.Invite(t.Context(), root, name, time.Hour)
		succeeds(t, err)
		_, err = empty.Join(t.Context(), invitation.Address, invitation.Fingerprint, invitation.Code)
		succeeds(t, err)
		n.Member, err = empty.Member()
		succeeds(t, err)
		nodes = append(nodes, n)
		eventually(t, name+" answers", func() bool { return a.Peers.Answers(name) && n.State().Nodes[name].Status == model.Connected })
		v.open(base.RestoreFlowPath)
		v.press("main", "Continue on "+name)
		v.chooseCodes()
		v.fill("flow-recovery", code) // for the key domain
		v.press("main", "Continue restore")
		v.open(paths.Checklist)
		n.rests(t, 7)
		a.loggedIn(t).post(paths.On(name, base.RestoreFlowPath), "others", "yes", "include", "node1").wants(t, http.StatusSeeOther)
		if flow, err := n.Node().RestoreFlow().View(t.Context(), root.Actor); err != nil || flow.Leads {
			t.Errorf("a forwarded form has decided who gets the codes of %s: %v", name, err)
		}

		a.giveShares(t)
		n.rests(t, 8)
	}

	succeeds(t, a.Restores.Dismiss(t.Context(), root, checklist.Dismissal{Item: model.ItemOwner, Reason: "handed out"}))
	defer func() {
		list, _ := a.Restores.Checklist()
		if t.Failed() {
			t.Logf("before:\n%safter:\n%s%+v", protections(lost), protections(a.State()), list.Items)
		}
	}()

	for _, n := range nodes {
		n.loggedIn(t).post("/backups").wants(t, http.StatusSeeOther)
	}

	eventually(t, "the keys have their protections", func() bool { return protections(a.State()) == protections(lost) })
	for _, n := range nodes {
		eventually(t, "the root is closed again", func() bool { return n.State().Slots["root"].Seats[n.Name()].ClosedBy != "" })
		succeeds(t, n.Slots.Activate(t.Context(), root, "root", []byte(testCode)))
		for _, label := range eightSlots {
			n.signsWith(t, label)
		}
	}
}

// signsWith signs with the key that has the label of its slot.
func (a *appliance) signsWith(t *testing.T, label string) {
	t.Helper()
	token, err := a.Slots.Token(label)
	succeeds(t, err)
	o, err := token.Objects(t.Context(), 0, true)
	succeeds(t, err)
	key := o.Keys[slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return k.Label == label && k.Class == hsm.PrivateKey })]
	signer, err := token.Signer(key)
	succeeds(t, err)
	digest := sha256.Sum256([]byte(label))
	signature, err := signer.Sign(nil, digest[:], crypto.SHA256)
	succeeds(t, err)
	verifies(t, key.Public, []byte(label), signature)
}
