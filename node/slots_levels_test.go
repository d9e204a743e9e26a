package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// A key of an HSM does not get to SoftHSM once the HSM has a higher level: not automatically, not in a package that was on its way,
// not from a backup, and coverage says why.
func TestLevelKeepsKeys(t *testing.T) {
	t.Parallel()
	var token hsm.TokenInfo
	var tool hsm.Config

	device, put := besides(t, "nshield", &token, &tool)
	members := newCluster(t, 2, func(c *Config) {
		if c.Name == "node1" {
			put(c)
		}
	})

	one := members[0]
	two := members[1]
	if err := one.Slots.Create(t.Context(), console, slots.NewSlot{
		Label:  "demo",
		Module: "nshield",
		Serial: token.Serial,
		Mode:   slots.Kept,
		Code:   []byte(device.Code),
		Sync:   model.ByHand,
	}); err != nil {
		t.Fatal(err)
	}
	if err := two.Slots.Create(t.Context(), console, slots.NewSlot{Label: "demo", Mode: model.Generated, OpenAlone: true}); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node1 knows that the token of node2 is software", func() bool {
		seat := one.State().Slots["demo"].Seats["node2"]
		return seat.Level == model.LevelSoftware && seat.Software && seat.Receiver != ""
	})

	if seat := one.State().Slots["demo"].Seats["node1"]; seat.Level != 0 || seat.Software {
		t.Errorf("the HSM has the level %d, software %v", seat.Level, seat.Software)
	}

	newKey(t, one, "demo", ecKey("ca"))
	waitFor(t, one, "ca", "node1", coverage.Present)
	if _, err := one.Sync.Build(t.Context(), console, "demo", []string{"node2"}); err == nil || !strings.Contains(err.Error(), "whose token is software") {
		t.Errorf("a package without consent: %v", err)
	}

	allowSoftware(t, two, "demo")
	nodetest.CatchUp(t, two, one)
	job, err := one.Sync.Build(t.Context(), console, "demo", nil) // the HSM has no level
	if err == nil {
		_, err = one.Jobs.Wait(t.Context(), job)
	}
	if err != nil {
		t.Fatal(err)
	}

	list, err := one.Sync.List()
	if err != nil || len(list) != 1 {
		t.Fatalf("%d packages, %v", len(list), err)
	}
	if _, err := one.Slots.SetLevel(t.Context(), console, "demo", "node1", 3); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 knows the level", func() bool { return two.State().Slots["demo"].Seats["node1"].Level == 3 })

	const why = "(security level 3) to node2 (security level 1): keys never go to a lower level"
	file, err := one.Sync.File(list[0])
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	brought, err := two.Sync.Stage(t.Context(), console.Actor, file)
	if err != nil {
		t.Fatal(err)
	}
	if job, err = two.Sync.Import(t.Context(), console, brought.SHA256); err == nil {
		_, err = two.Jobs.Wait(t.Context(), job)
	}
	if err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("a package from before: %v", err)
	}
	if _, err := one.Sync.Build(t.Context(), console, "demo", []string{"node2"}); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("a new package: %v", err)
	}

	travellers(t, one, "demo", model.SyncPolicy{Mode: model.Automatic})
	nodetest.Eventually(t, "coverage names the level", func() bool {
		k := one.Keys.Coverage()
		return len(k) == 1 && k[0].Nodes["node2"] == coverage.Missing && k[0].Ways["node2"] == coverage.WayBlocked && strings.Contains(k[0].Reasons["node2"], why)
	})

	newKey(t, two, "demo", ecKey("up")) // to a higher level keys go
	waitFor(t, two, "up", "node1", coverage.Present)
	if one.State().Keys["demo"]["node2"].List().Has(one.Keys.Coverage()[0].Key.Fingerprint) {
		t.Error("the key of the HSM is on SoftHSM")
	}

	code := backup.NewCode()
	saved, _ := keysBackedUp(t, one, code)
	opened, err := openKeys(t, two, saved, code)
	if err != nil || len(opened.Slots) != 1 || !strings.Contains(opened.Slots[0].Problem, why) {
		t.Errorf("a backup of the HSM on SoftHSM: %+v, %v", opened, err)
	}
	if _, err := restoreKeys(t, two, restore.Choice{ID: opened.ID, Keys: []string{"ca"}}); !acts.IsRefusal(err) || !strings.Contains(err.Error(), why) {
		t.Errorf("a key from it: %v", err)
	}
	if opened, err = openKeys(t, one, saved, code); err != nil || opened.Slots[0].Problem != "" {
		t.Errorf("the same backup on the HSM: %+v, %v", opened, err)
	}

	if _, err := one.Slots.SetLevel(t.Context(), console, "demo", "node1", 0); err != nil {
		t.Fatal(err)
	}
	waitFor(t, one, "ca", "node2", coverage.Present)

	// The key of the HSM must not reach other software through the backup of a software token either.
	nodetest.Settle(t, one, two)
	saved, _ = keysBackedUp(t, two, code)
	if opened, err = openKeys(t, two, saved, code); err != nil || opened.Slots[0].Problem != "" {
		t.Errorf("a backup of SoftHSM, with consent: %+v, %v", opened, err)
	}
	if _, err := two.Slots.SetLevel(t.Context(), console, "demo", "node2", 0); err != nil {
		t.Fatal(err)
	}
	if opened, err = openKeys(t, two, saved, code); err != nil || !strings.Contains(opened.Slots[0].Problem, "whose token is software") {
		t.Errorf("a backup of SoftHSM, without consent: %+v, %v", opened, err)
	}
}

// allowSoftware lets the node's token in a slot get keys from HSMs, if it is software.
func allowSoftware(t testing.TB, m *Member, label string) {
	t.Helper()
	if !m.State().Slots[label].Seats[m.Name()].Software {
		return
	}
	if _, err := m.Slots.SetLevel(t.Context(), console, label, m.Name(), model.LevelSoftware); err != nil {
		t.Fatal(err)
	}
}
