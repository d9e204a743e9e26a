package node

import (
	"crypto"
	"crypto/sha256"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// allowEscrow lets a slot have master escrow keys.
func allowEscrow(t testing.TB, m *Member, slot string) {
	t.Helper()
	if _, err := m.Cluster.Apply(t.Context(), &commands.SetSlotSettings{Slot: slot, Uses: []string{model.UseEscrow},
		Accounts: model.AllAccounts}, console); err != nil {
		t.Fatal(err)
	}
}

// recovered asks for a key from escrow, has others approve it, and repeats it.
func recovered(t testing.TB, m *Member, caller callers.Caller, r escrow.Recovery, approvers ...model.Actor) (*acts.Job, error) {
	t.Helper()
	job, err := m.Escrow.Recover(t.Context(), caller, r)
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != model.NeedsApproval || e.Approval == "" {
		return job, err // others may have approved it already
	}
	for _, a := range approvers {
		if err := approveAs(t, m, a, e.Approval); err != nil {
			return nil, err
		}
	}
	return m.Escrow.Recover(t.Context(), caller, r)
}

// signs has the key with a label sign, and openssl verify that.
func signs(t *testing.T, token *hsm.Token, label string) {
	t.Helper()
	for _, k := range objectsOf(t, token).Keys {
		if k.Label != label {
			continue
		}

		signer, err := token.Signer(k)
		if err != nil {
			t.Fatal(err)
		}

		text := []byte("signed after it was lost")
		digest := sha256.Sum256(text)
		signature, err := signer.Sign(nil, digest[:], crypto.SHA256)
		if err != nil {
			t.Fatal(err)
		}

		dir := t.TempDir()
		for name, b := range map[string][]byte{
			"text":       text,
			"signature":  signature,
			"public.pem": pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: k.Public}),
		} {
			if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
				t.Fatal(err)
			}
		}

		verify := exec.CommandContext(t.Context(), hsmtest.Tool(t, "openssl"), "dgst", "-sha256", "-verify", "public.pem", "-signature", "signature", "text")
		verify.Dir = dir
		if out, err := verify.CombinedOutput(); err != nil || !strings.Contains(string(out), "Verified OK") {
			t.Errorf("openssl says %s, %v", out, err)
		}
		return
	}

	t.Errorf("there is no key %q", label)
}

// TestEscrow creates a key with escrow, whose master escrow key is in the HSM of another node, destroys it everywhere, and has it
// recovered by three people: one asks, two approve.
func TestEscrow(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	newSlot(t, members, "pki", model.Generated)
	newSlot(t, []*Member{b}, "vault", model.Manual)
	newSlot(t, []*Member{a}, "old", model.Generated)
	newKey(t, a, "old", ecKey("earlier"))
	ctx := t.Context()
	sofie := callers.Unreviewed(newPerson(t, a, "sofie", model.SecurityOfficer))
	carl := callers.Unreviewed(newPerson(t, a, "carl", model.CryptoOfficer))
	vera := newPerson(t, a, "vera", model.Auditor)
	otto := newPerson(t, a, "otto", model.Auditor)

	kept := issuing.NewKey{Label: "root-2026", ID: fmt.Sprintf("%x", "earlier"), Uncertified: true, Escrow: true}
	refused := func(what string, err error, says string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", what, err, says)
		}
	}

	_, err := a.Issuing.Create(ctx, carl, "pki", kept)
	refused("a key with escrow, and no master escrow key", err, "there is no master escrow key yet")
	_, err = b.Escrow.CreateMaster(ctx, sofie, escrow.NewMaster{Slot: "vault", Label: "escrow-2026"})
	refused("a master escrow key in a slot for other keys", err, "does not allow key escrow")
	allowEscrow(t, a, "vault")
	nodetest.Eventually(t, "node2 knows what the slot is for", func() bool { return b.State().Slots["vault"].Settings.Version > 0 })
	if _, err := b.Escrow.CreateMaster(ctx, sofie, escrow.NewMaster{Slot: "vault", Label: "escrow-2026"}); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node1 knows the master escrow key", func() bool { return a.Escrow.Prepare("pki", new(acts.Act)) == nil })

	made, err := a.Issuing.Create(ctx, carl, "pki", kept)
	if err != nil {
		t.Fatal(err)
	}
	if v := escrow.ViewOf(a.State()); len(v.Keys) != 1 || v.Keys[0].Label != "root-2026" || v.Keys[0].Since.IsZero() || v.Masters[0].Keys != 1 {
		t.Errorf("in escrow: %+v", v)
	}
	if err := b.Slots.Deactivate(ctx, console, "vault"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the slot is closed", func() bool { return a.State().Slots["vault"].Seats["node2"].State != model.Active })
	other := kept
	other.Label = "never"
	_, err = a.Issuing.Create(ctx, carl, "pki", other)
	refused("a key while the master escrow key is out of reach", err, `slot "vault" must be active on node2`)
	if err := b.Slots.Activate(ctx, console, "vault", []byte(manualCode)); err != nil {
		t.Fatal(err)
	}

	if err := a.Keys.Destroy(ctx, carl, "pki", made.Fingerprint, "root-2026", ""); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the key is destroyed", func() bool {
		d, _ := a.State().Destruction("pki", made.Fingerprint)
		return len(d.Nodes) > 0 && d.Open() == 0 && a.State().Slots["vault"].Seats["node2"].State == model.Active
	})

	back := escrow.Recovery{Key: "root-2026"}
	_, err = a.Escrow.Recover(ctx, carl, back)
	refused("a recovery that nobody has to approve", err, "nobody can recover a key from escrow alone")
	if err := a.Approvals.SetPolicy(ctx, console, "escrow.recover", 2, model.Auditor, nil); err != nil {
		t.Fatal(err)
	}

	_, err = recovered(t, a, carl, back, vera)
	refused("a recovery that one has approved", err, "needs the approval of 1 person")
	_, err = a.Escrow.Recover(ctx, carl, escrow.Recovery{Key: "root-2026", Slot: "old"})
	refused("a slot that has another key with the ID", err, "Rename or remove that key, or choose another slot")
	atTheSameTime := make(chan error)

	begun := make(chan *acts.Job, 2)
	try := func(approvers ...model.Actor) error {
		job, err := recovered(t, a, carl, back, approvers...)
		if err == nil {
			if job.For.Name != carl.Name {
				t.Errorf("the recovery was started by %s", job.For)
			}
			begun <- job
		}
		return err
	}

	go func() { atTheSameTime <- try(otto) }()
	if err, other := try(), <-atTheSameTime; (err == nil) == (other == nil) {
		t.Fatalf("one approval lets two recoveries begin, or none: %v, %v", err, other)
	}
	if done, err := finish(t, a, <-begun, nil); err != nil || done.Report.Imported != 1 || done.Work() != "recover" {
		t.Fatalf("recovered: %+v, %v", done, err)
	}

	nodetest.Eventually(t, "the key is there again", func() bool { return len(escrow.Holders(a.State(), "pki", made.Fingerprint)) > 0 })
	token, err := a.Slots.Token("pki")
	if err != nil {
		t.Fatal(err)
	}

	for _, k := range objectsOf(t, token).Keys {
		if k.Label == "never" || (k.Label == "root-2026" && keyforms.Fingerprint(k) != made.Fingerprint) {
			t.Errorf("there is a key %s", k.Name())
		}
	}

	signs(t, token, "root-2026")
	_, err = a.Escrow.Recover(ctx, carl, back)
	refused("a key that is there", err, "there is nothing to recover")

	var told []string
	for _, e := range a.State().Audit {
		if e.Act == "escrow.recover" && e.Result != model.Refused {
			told = append(told, e.Actor.Name+" "+e.Result)
		}
	}

	if strings.Join(told, ", ") != "carl started, carl done" {
		t.Errorf("the audit log says %q", told)
	}
}
