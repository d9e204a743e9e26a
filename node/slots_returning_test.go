package node

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// A desk is a node with a crypto officer and two security officers.
type desk struct {
	*testing.T
	m           *Member
	carl, sofie model.Actor
}

func newDesk(t *testing.T, m *Member) desk {
	newPerson(t, m, "vera", model.SecurityOfficer) // a policy needs two
	return desk{t, m, newPerson(t, m, "carl", model.CryptoOfficer), newPerson(t, m, "sofie", model.SecurityOfficer)}
}

func (d desk) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d desk) apply(cmd commands.Command) {
	d.Helper()
	_, err := d.m.Cluster.Apply(d.Context(), cmd, console)
	d.must(err)
}

func (d desk) policy(act string) {
	d.Helper()
	d.apply(&commands.SetPolicy{Act: act, Needs: 1, Role: model.SecurityOfficer})
}

// key creates a key without a certificate, and returns its fingerprint once the cluster knows what it is for.
func (d desk) key(slot string, n issuing.NewKey) string {
	d.Helper()
	made, err := d.m.Issuing.Create(d.Context(), console, slot, n)
	d.must(err)
	d.holds(slot, made.Fingerprint, n.Kind)
	return made.Fingerprint
}

// holds waits until the node has listed a key with some purpose.
func (d desk) holds(slot, fp, kind string) {
	d.Helper()
	nodetest.Eventually(d, "slot "+slot+" has the key, for "+kind, func() bool {
		h, listed := d.m.State().Keys[slot][d.m.Name()].List().Lookup(fp)
		return listed && (h.Use == kind || (h.Use == "" && kind == model.UseOther))
	})
}

func (d desk) remove(caller callers.Caller, label string) slots.RemovalPreview {
	d.Helper()
	l, err := nodetest.RemoveSlot(d.Context(), d.m.Slots, caller, label)
	d.must(err)
	return l
}

// create can be repeated with the same code.
func (d desk) create(caller callers.Caller, n slots.NewSlot) error {
	n.Code = bytes.Clone(n.Code)
	return d.m.Slots.Create(d.Context(), caller, n)
}

// approve wants err to be a request for approval, and has a security officer approve it.
func (d desk) approve(err error) model.Approval {
	d.Helper()
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != model.NeedsApproval || e.Approval == "" {
		d.Fatalf("got %v, want a request for approval", err)
	}
	a := d.m.State().Approvals[e.Approval]
	d.must(approveAs(d.T, d.m, d.sofie, a.ID))
	return a
}

// seated wants a token to take part in a slot, in a mode.
func (d desk) seated(label, serial, mode string) {
	d.Helper()
	if seat := d.m.State().Slots[label].Seats[d.m.Name()]; seat.Serial != serial || slots.ModeOf(seat.Mode, seat.CodeFacts) != mode || seat.Waits {
		d.Fatalf("got %+v, want token %s in %s mode", seat, serial, mode)
	}
}

// limit has a slot be for CA keys only, and for some accounts.
func (d desk) limit(label string, accounts ...string) {
	d.Helper()
	d.apply(&commands.SetSlotSettings{Slot: label, Uses: []string{model.UseNewCA}, Accounts: model.SelectedAccounts, Selected: accounts})
}

func (d desk) limited(label string, accounts ...string) {
	d.Helper()
	if p := d.m.State().Slots[label].Settings; !slices.Equal(p.Uses, []string{model.UseNewCA}) || !slices.Equal(p.Selected, accounts) {
		d.Errorf("slot %s has lost its uses and accounts: %+v", label, p)
	}
}

var rootKey = issuing.NewKey{Label: "root", Kind: model.UseCA}

// A crypto officer gets the code of a generated token only with the approval of a security officer, also if the cluster does not
// remember the token.
func TestTakeBackInManualMode(t *testing.T) {
	t.Parallel()
	d := newDesk(t, newCluster(t, 1)[0])
	for _, label := range []string{"remembered", "forgotten"} {
		newSlot(t, []*Member{d.m}, label, model.Generated)
		fp := d.key(label, rootKey)
		serial := d.remove(callers.Unreviewed(d.carl), label).Serial
		if label == "forgotten" {
			if _, err := d.m.Slots.Forget(t.Context(), callers.Unreviewed(d.carl), label, true); !errors.Is(err, model.Denied) {
				t.Errorf("a crypto officer has a slot forgotten: %v", err)
			}
			_, err := d.m.Slots.Forget(t.Context(), callers.Unreviewed(d.sofie), label, true)
			d.must(err)
		}

		own := slots.NewSlot{Label: label, Mode: model.Manual, Code: []byte(manualCode)}
		err := d.create(callers.Unreviewed(d.carl), own)
		if _, absent := d.m.Slots.One(label); absent == nil {
			t.Fatalf("%s: the token came back without an approval: %v", label, err)
		}

		d.approve(err)
		d.must(d.create(callers.Unreviewed(d.carl), own))
		d.seated(label, serial, model.Manual)
		if label == "remembered" {
			d.holds(label, fp, model.UseCA)
		}
		d.must(outside(t, d.m).Token(serial).TryCode(t.Context(), []byte(manualCode)))
	}
}

// A token whose code people had opens unattended only with the approval of a security officer. The mode that it had needs none.
func TestTakeOverInAnotherMode(t *testing.T) {
	t.Parallel()
	d := newDesk(t, newCluster(t, 1)[0])
	var n slots.NewSlot
	for _, mode := range []string{model.Generated, slots.Kept} {
		newSlot(t, []*Member{d.m}, mode, model.Manual)
		d.key(mode, rootKey)
		n = slots.NewSlot{Label: mode, Serial: d.remove(callers.Unreviewed(d.carl), mode).Serial, Mode: mode, Code: []byte(manualCode), ReplaceCode: true}
		d.approve(d.create(callers.Unreviewed(d.carl), n))
		d.must(outside(t, d.m).Token(n.Serial).TryCode(t.Context(), []byte(manualCode)))
		d.must(d.create(callers.Unreviewed(d.carl), n))
		d.seated(mode, n.Serial, mode)
	}

	d.remove(callers.Unreviewed(d.carl), n.Label)
	d.policy("slot.set-mode")
	n.Mode = d.m.Slots.Return(t.Context(), slots.NewSlot{Label: n.Label, Serial: n.Serial}).Mode
	d.must(d.create(callers.Unreviewed(d.carl), n))
	d.seated(n.Label, n.Serial, slots.Kept)
}

// The guards follow the keys of a token to another label, and to another node that sees the same HSM.
func TestTokenComesBackElsewhere(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2, sharing(t, "node1", "node2"))
	d := newDesk(t, members[0])
	newSlot(t, members[:1], "ca", model.Manual)
	fp := d.key("ca", rootKey)
	d.limit("ca", "carl")
	serial := d.remove(callers.Unreviewed(d.carl), "ca").Serial

	n := slots.NewSlot{Label: "plain", Serial: serial, Mode: model.Manual, Code: []byte(manualCode)}
	if r := d.m.Slots.Return(t.Context(), n); r.Mode != model.Manual || !strings.Contains(r.Note, "was in slot ca") ||
		!strings.Contains(r.Note, "accounts (carl)") {
		t.Errorf("before the token is taken: %+v", r)
	}
	if r := access.Shown(access.Hidden{Labels: []string{"ca"}}, d.m.Slots.Return(t.Context(), n)); strings.Contains(r.Note, "carl") {
		t.Errorf("somebody who does not see the slot reads: %s", r.Note)
	}
	d.must(d.create(callers.Unreviewed(d.carl), n))
	d.seated("plain", serial, model.Manual)
	d.limited("plain", "carl")
	d.holds("plain", fp, model.UseCA)
	d.remove(callers.Unreviewed(d.carl), "plain")

	nodetest.CatchUp(t, members[0], members[1])
	d.m = members[1]
	n.Label = "moved"
	d.must(d.m.node.modules[0].Restart(t.Context()))
	asked := d.create(callers.Unreviewed(d.carl), n)
	if open, _ := d.m.node.modules[0].Token(serial).Holds(nil); open {
		t.Error("the token stays open while its request waits")
	}
	if asked == nil || !strings.Contains(asked.Error(), "the login showed that the token has keys of other slots (ca and plain)") {
		t.Errorf("the requester reads: %v", asked)
	}
	if from := d.approve(asked).From.Items(); !slices.Equal(from, []string{"ca", "plain"}) {
		t.Errorf("the request names the slots %v", from)
	}

	d.must(d.create(callers.Unreviewed(d.carl), n))
	d.seated("moved", serial, model.Manual)
	d.limited("moved", "carl")
	d.holds("moved", fp, model.UseCA)
}

// A token keeps its security level when a crypto officer removes its slot and creates it again, so its keys stay out of software.
// The HSM is simulated. The confirmation that keys may be sent is asked for before an approval is used up.
func TestLevelOutlivesTheSlot(t *testing.T) {
	t.Parallel()
	var token hsm.TokenInfo
	device := hsmtest.Device{Name: "hardware", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel One\n"}
	members := newCluster(t, 2, func(c *Config) {
		if c.Name == "node1" {
			var cfg hsm.Config
			cfg, token = device.Start(t, t.TempDir(), "payroll")
			c.Modules = append(c.Modules, ModuleConfig{Name: device.Name, Path: cfg.Path, Env: cfg.Env})
		}
	})

	d := newDesk(t, members[0])
	d.must(d.create(console, slots.NewSlot{
		Label:       "ca",
		Module:      device.Name,
		Serial:      token.Serial,
		Mode:        model.Generated,
		ReplaceCode: true,
		Code:        []byte(device.Code),
		Sync:        model.ByHand,
	}))
	_, err := d.m.Slots.SetLevel(t.Context(), console, "ca", "node1", 3)
	d.must(err)
	nodetest.CatchUp(t, d.m, members[1])
	newSlot(t, members[1:], "ca", model.Generated)
	travellers(t, d.m, "ca", model.SyncPolicy{Mode: model.Automatic})
	newKey(t, d.m, "ca", ecKey("root"))

	heldBack := func() {
		t.Helper()
		nodetest.Eventually(t, "the level holds the key back", func() bool {
			k := d.m.Keys.Coverage()
			return len(k) == 1 && k[0].Ways["node2"] == coverage.WayBlocked && d.m.State().Slots["ca"].Seats["node2"].Software
		})
	}

	heldBack()
	d.policy("seat.level")
	d.policy("slot.create")

	if l := d.remove(callers.Unreviewed(d.carl), "ca"); !strings.Contains(l.Memory(), "security level 3") {
		t.Errorf("people read: %s", l.Memory())
	}

	back := slots.NewSlot{Label: "ca", Mode: model.Generated}
	d.approve(d.create(callers.Unreviewed(d.carl), back))
	if got := unconfirmed(t, d.create(callers.Unreviewed(d.carl), back)); !slices.Equal(got, []string{"send_keys"}) {
		t.Errorf("to be confirmed: %v", got)
	}

	back.SendKeys = true
	d.must(d.create(callers.Unreviewed(d.carl), back))
	d.seated("ca", token.Serial, model.Generated)
	if level := d.m.State().Slots["ca"].Seats["node1"].Level; level != 3 {
		t.Fatalf("the token came back with level %d", level)
	}
	heldBack()
}

// certify gives a key a self-signed certificate in place of the one that it has.
func (d desk) certify(slot, fp, use string) {
	d.Helper()
	o := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: use, Name: "Example"}, SelfSigned: true}
	o.Confirm = true
	now, err := d.m.Issuing.Status(d.Context(), slot, fp)
	d.must(err)
	if len(now.Chain) > 0 {
		o.Replaces = now.Chain[0].SHA256
	}
	d.must(d.m.Issuing.Issue(d.Context(), console, slot, fp, o))
}

// A new token gets the keys of a removed slot under its guards. A key that has become a CA key since stays one.
func TestRestoreAfterRemoval(t *testing.T) {
	t.Parallel()
	d := newDesk(t, newCluster(t, 1)[0])
	newSlot(t, []*Member{d.m}, "ca", model.Generated)
	root := d.key("ca", rootKey)
	late := d.key("ca", issuing.NewKey{Label: "late", Kind: model.UseOther})
	d.certify("ca", late, issuing.ForCode)
	code := recoveryCode(t, d.m)
	file := downloaded(t, d.m)
	d.certify("ca", late, issuing.ForCA)
	d.holds("ca", late, model.UseCA)
	d.limit("ca", "carl")
	deleteToken(t, d.m, d.remove(callers.Unreviewed(d.carl), "ca").Serial)

	d.must(d.create(callers.Unreviewed(d.carl), slots.NewSlot{Label: "ca", Mode: model.Manual, Code: []byte(manualCode)}))
	opened, err := d.m.Restores.Open(t.Context(), callers.Unreviewed(d.carl), bytes.NewReader(file), int64(len(file)), []byte(code), nil)
	d.must(err)
	if _, err = d.m.Restores.Restore(t.Context(), callers.Unreviewed(d.carl), restore.Choice{ID: opened.ID}); err == nil ||
		!strings.Contains(err.Error(), "not admitted") {
		t.Fatalf("a restore to a token with carl's own code: %v", err)
	}

	_, err = d.m.Slots.Admit(t.Context(), console, "ca", d.m.Name())
	d.must(err)
	opened, err = d.m.Restores.Open(t.Context(), callers.Unreviewed(d.carl), bytes.NewReader(file), int64(len(file)), []byte(code), nil)
	d.must(err)
	jobs, err := d.m.Restores.Restore(t.Context(), callers.Unreviewed(d.carl), restore.Choice{ID: opened.ID})
	d.must(err)
	_, err = finish(t, d.m, jobs[0], nil)
	d.must(err)
	d.limited("ca", "carl")
	d.holds("ca", root, model.UseCA)
	d.holds("ca", late, model.UseCA)
}

// A key in escrow that has become a CA key since is one in the slot to which it is recovered. Approvers read where it comes from.
func TestRecoveredKeyKeepsItsPurpose(t *testing.T) {
	t.Parallel()
	d := newDesk(t, newCluster(t, 1)[0])
	for _, label := range []string{"vault", "ca", "spare"} {
		newSlot(t, []*Member{d.m}, label, model.Generated)
	}
	allowEscrow(t, d.m, "vault")
	_, err := d.m.Escrow.CreateMaster(t.Context(), console, escrow.NewMaster{Slot: "vault", Label: "master"})
	d.must(err)
	fp := d.key("ca", issuing.NewKey{Label: "late", Kind: model.UseOther, Escrow: true})
	d.certify("ca", fp, issuing.ForCA)
	d.holds("ca", fp, model.UseCA)
	d.policy("escrow.recover")

	r := escrow.Recovery{Key: fp, Slot: "spare"}
	_, err = d.m.Escrow.Recover(t.Context(), callers.Unreviewed(d.carl), r)
	if a := d.approve(err); !strings.Contains(a.Detail, `of slot "ca"`) {
		t.Errorf("approvers read: %s", a.Detail)
	}
	job, err := d.m.Escrow.Recover(t.Context(), callers.Unreviewed(d.carl), r)
	_, err = finish(t, d.m, job, err)
	d.must(err)
	d.holds("spare", fp, model.UseCA)
}

// A key that gets the name by which a signing client knows another key answers to the policy on signing clients.
func TestRenameForSigningClient(t *testing.T) {
	t.Parallel()
	d := newDesk(t, newCluster(t, 1)[0])
	newSlot(t, []*Member{d.m}, "code", model.Generated)
	nightly := d.key("code", issuing.NewKey{Label: "nightly", Kind: model.UseOther})
	release := d.key("code", issuing.NewKey{Label: "release", Kind: model.UseOther})
	_, err := d.m.Signing.Add(t.Context(), console, signing.NewClient{Name: "build", Slot: "code", Keys: []string{"nightly"}})
	d.must(err)
	d.policy("signing.add")
	rename := func(fp string, n inventory.NewNames) error {
		return d.m.Keys.Rename(t.Context(), callers.Unreviewed(d.carl), "code", fp, n)
	}

	d.must(rename(nightly, inventory.NewNames{Label: "old", ID: strings.Repeat("ab", hsm.MaxLabel)}))
	d.approve(rename(release, inventory.NewNames{Label: "nightly"}))
	if label := labelsOn(t, d.m, "code")[release]; label != "release" {
		t.Errorf("before its requester repeats it, the key is called %q", label)
	}
	d.must(rename(release, inventory.NewNames{Label: "nightly"}))
	if label := labelsOn(t, d.m, "code")[release]; label != "nightly" {
		t.Errorf("after the approval, the key is called %q", label)
	}
}

// Without policies, one administrator needs no approval and no confirmation to get a token back, and the slot is as it was.
func TestOneAdministratorTakesTokensBack(t *testing.T) {
	t.Parallel()
	d := desk{T: t, m: newCluster(t, 1)[0]}
	admin := callers.Unreviewed(newPerson(t, d.m, "admin", model.SecurityOfficer, model.CryptoOfficer))
	newSlot(t, []*Member{d.m}, "ca", model.Generated)
	fp := d.key("ca", rootKey)
	d.limit("ca", "admin")
	travellers(t, d.m, "ca", model.SyncPolicy{Mode: model.OnApproval, Most: 7})

	serial := d.m.State().Slots["ca"].Seats["node1"].Serial
	label := "ca"
	for _, n := range []slots.NewSlot{
		{Label: "ca", Mode: model.Generated},
		{Label: "ca", Mode: model.Manual, Code: []byte(manualCode)},
		{Label: "renamed", Serial: serial, Mode: slots.Kept, Code: []byte(manualCode)},
	} {
		d.remove(admin, label)
		if list := d.m.Slots.Removed(label); len(list) != 1 || list[0].Current || list[0].Keys != 1 || list[0].Tokens[0].Serial != serial {
			t.Errorf("remembered of %s: %+v", label, list)
		}
		label = n.Label
		d.must(d.create(admin, n))
		d.seated(label, serial, n.Mode)
		d.limited(label, "admin")
		d.holds(label, fp, model.UseCA)
		if p := d.m.State().Slots[label].Sync; p.Mode != model.OnApproval || p.Most != 7 {
			t.Errorf("%s mode: the sync policy is %+v", n.Mode, p)
		}
	}

	if asked := d.m.State().Approvals; len(asked) > 0 {
		t.Errorf("approvals were requested: %+v", asked)
	}
}

// The slot exists by the time the token refuses its new code, so that is no refusal.
func TestTokenComesBackInAnotherMode(t *testing.T) {
	t.Parallel()
	var f *hsmtest.Faulty
	m := newCluster(t, 1, misbehaving(t, "node1", &f))[0]
	d := newDesk(t, m)
	for was, mode := range map[string]string{model.Generated: model.Manual, model.Manual: model.Generated} {
		f.Set(t)
		newSlot(t, []*Member{m}, was, was)
		d.key(was, rootKey)
		serial := d.remove(console, was).Serial
		n := slots.NewSlot{Label: was, Mode: mode, Code: []byte(manualCode), ReplaceCode: true}
		if was == model.Manual { // the node finds the other token by the code that it has kept
			n.Serial = serial
		}
		f.Set(t, hsmtest.Fault{Call: "C_SetPIN", Do: hsmtest.Return, Value: 0xa2}) // CKR_PIN_LEN_RANGE
		if err := d.create(console, n); err == nil || acts.IsRefusal(err) || !strings.Contains(err.Error(), "It is in "+was+" mode") {
			t.Errorf("from %s to %s mode: %v", was, mode, err)
		}
		d.seated(was, serial, was)
	}
}
