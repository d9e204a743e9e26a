package node

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// An rsaHSM wraps keys only by RSA. start returns its module and the serial number of a token.
type rsaHSM struct {
	code  string
	start func(t *testing.T, dir string) (hsm.Config, string)
}

func standInByRSA(name string) rsaHSM {
	d := hsmtest.Devices[slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == name })]
	return rsaHSM{d.Code, func(t *testing.T, dir string) (hsm.Config, string) {
		cfg, token := d.Start(t, dir, "pki")
		return cfg, token.Serial
	}}
}

// TestBackupsByRSA uses the stand-ins for CloudHSM and YubiHSM 2.
func TestBackupsByRSA(t *testing.T) {
	t.Parallel()
	testByRSA(t, standInByRSA("cloudhsm"), standInByRSA("yubihsm2"))
}

func TestBackupsOnOpenCryptoki(t *testing.T) {
	t.Parallel()
	hsmtest.NeedNewer(t, "openCryptoki")
	testByRSA(t, rsaHSM{hsmtest.OpenCryptokiCode, func(t *testing.T, _ string) (hsm.Config, string) {
		cfg := hsmtest.OpenCryptoki(t, "pki")
		m := hsm.Start(cfg)
		defer m.Close()
		info, err := m.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return cfg, info.Tokens[0].Serial
	}})
}

// rsaCluster has the slot "pki" on each of some HSMs, and on SoftHSM at its last node. All admin tokens are in SoftHSM.
type rsaCluster struct {
	members []*Member
	devices []*Member // all but the last
	soft    *Member
	prints  map[string]string // by label
	code    string            // recovery code
}

func newRSACluster(t *testing.T, hsms []rsaHSM) *rsaCluster {
	var serials []string
	members := newCluster(t, len(hsms)+1, func(c *Config) {
		if i := len(serials); i < len(hsms) {
			cfg, serial := hsms[i].start(t, filepath.Join(filepath.Dir(c.Dir), "device"))
			c.Modules = append(c.Modules, ModuleConfig{Name: "device", Path: cfg.Path, Env: cfg.Env})
			serials = append(serials, serial)
		}
	})

	c := &rsaCluster{members: members, devices: members[:len(hsms)], soft: members[len(hsms)], prints: map[string]string{}}
	for i, m := range c.devices {
		if err := m.Slots.Create(t.Context(), console,
			slots.NewSlot{Label: "pki", Module: "device", Serial: serials[i], Mode: model.Manual, Code: []byte(hsms[i].code)}); err != nil {
			t.Fatal(err)
		}
	}

	newSlot(t, []*Member{c.soft}, "pki", model.Manual)
	allowSoftware(t, c.soft, "pki")
	travellers(t, c.soft, "pki", model.SyncPolicy{Mode: model.ByHand})
	nodetest.CatchUp(t, c.soft, members...)
	for _, m := range members {
		for _, label := range keysOfNode(m) {
			c.prints[label] = keyforms.Fingerprint(newKey(t, m, "pki", ecKey(label)))
		}
		nodetest.Eventually(t, "the HSM is tested, and its keys are known", func() bool {
			s := m.State()
			return m.Keys.Look(t.Context(), "pki") == nil && s.Keys["pki"][m.Name()].List().Len() == 3 && s.Slots["pki"].Seats[m.Name()].Sends != coverage.Untested
		})
		if sends := coverage.Schemes(m.State().Slots["pki"].Seats[m.Name()].Sends); slices.Contains(sends, hsm.Scheme) != (m == c.soft) {
			t.Fatalf("%s wraps keys by %q", m.Name(), sends)
		}
	}

	return c
}

func keysOfNode(m *Member) []string {
	return []string{m.Name() + " a", m.Name() + " b", m.Name() + " c"}
}

func (c *rsaCluster) token(t *testing.T, m *Member) *hsm.Token {
	t.Helper()
	token, err := m.Slots.Token("pki")
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// lose deletes keys, as another program would.
func (c *rsaCluster) lose(t *testing.T, m *Member, labels ...string) {
	t.Helper()
	token := c.token(t, m)
	lost := slices.DeleteFunc(slices.Clone(objectsOf(t, token).Keys), func(k hsm.Key) bool { return !slices.Contains(labels, k.Label) })
	changed, err := token.DestroyKeys(t.Context(), lost)
	if err != nil || len(changed) != len(labels) || changed[0].Err != nil {
		t.Fatal(changed, err)
	}
}

func (c *rsaCluster) open(t *testing.T, m *Member, file []byte) restore.Opened {
	t.Helper()
	r, err := m.Restores.Open(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(c.code), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// restores has a node restore keys from an open backup, and sign with them.
func (c *rsaCluster) restores(t *testing.T, m *Member, r restore.Opened, labels ...string) {
	t.Helper()
	if report, err := restoreKeys(t, m, restore.Choice{ID: r.ID, Keys: labels}); err != nil || report.Imported != len(labels) {
		t.Fatalf("%s restores %q: %+v, %v", m.Name(), labels, report, err)
	}
	for _, label := range labels {
		signs(t, c.token(t, m), label)
	}
}

// recovers has a node lose a key and get it back from escrow.
func (c *rsaCluster) recovers(t *testing.T, m *Member, label string, asks, approves model.Actor) {
	t.Helper()
	nodetest.CatchUp(t, c.members[0], c.members...)
	if err := m.Escrow.Take(t.Context(), callers.Unreviewed(asks), "pki", c.prints[label]); err != nil {
		t.Fatalf("%s: %v", label, err)
	}
	nodetest.Eventually(t, label+" is verified", func() bool { return coverage.EscrowCopyOf(m.State(), c.prints[label]).State.Good() })
	c.lose(t, m, label)
	job, err := recovered(t, m, callers.Unreviewed(asks), escrow.Recovery{Key: label}, approves)
	if done, err := finish(t, m, job, err); err != nil || done.Report.Imported != 1 {
		t.Fatalf("%s is recovered: %+v, %v", label, done.Report, err)
	}
	signs(t, c.token(t, m), label)
}

// testByRSA backs up, drills, restores and escrows keys. The first HSM has RSA-OAEP on its own. Each step needs those before it.
func testByRSA(t *testing.T, hsms ...rsaHSM) {
	c := newRSACluster(t, hsms)
	ctx := t.Context()
	first := c.devices[0]
	last := c.devices[len(hsms)-1]

	step := func(name string, f func(t *testing.T)) {
		if !t.Run(name, f) {
			t.FailNow()
		}
	}

	must := func(t *testing.T, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	files := map[*Member][]byte{}
	step("backed up", func(t *testing.T) {
		all := func(m *Member, f func(catalog.Key) bool) bool {
			keys := catalog.OfSlot(m.State(), "pki")
			return len(keys) == len(c.prints) && !slices.ContainsFunc(keys, func(k catalog.Key) bool { return !f(k) })
		}

		nodetest.Eventually(t, "the keys lack only a recovery code", func() bool {
			return all(first, func(k catalog.Key) bool { return k.Status == catalog.Missing && k.Cause == catalog.NoCode })
		})

		c.code = recoveryCode(t, c.soft)
		for _, m := range c.members {
			nodetest.Eventually(t, "the keys count as backed up", func() bool { return all(m, catalog.Key.Restorable) })
			var err error
			files[m], err = os.ReadFile(filepath.Join(m.node.cfg.Dir, "backups", catalog.OfKey(m.State(), "pki", c.prints[keysOfNode(m)[0]]).Backup.File))
			must(t, err)
			if f, err := backup.Read(bytes.NewReader(files[m]), int64(len(files[m]))); err != nil || len(f.Manifest.LeftOut) > 0 || len(f.Manifest.Parts) != 4 {
				t.Fatalf("%s: %+v, %v", m.Name(), f, err)
			}
		}
	})

	drilled := func(t *testing.T, m *Member, file []byte) {
		t.Helper()
		before := len(objectsOf(t, c.token(t, m)).Keys)
		_, err := drill(t, m, file, c.code)
		must(t, err)
		all := m.State().Backup.Drills
		if d := all[len(all)-1]; !d.Passed() || d.OpenedOnly > 0 || d.Proved != 3 || len(objectsOf(t, c.token(t, m)).Keys) != before {
			t.Errorf("the drill on %s: %+v; %d keys before", m.Name(), d, before)
		}
	}

	step("drilled", func(t *testing.T) {
		for _, m := range c.devices {
			c.open(t, m, files[m]) // creates the transport key, which is not to be counted
			drilled(t, m, files[m])
			drilled(t, c.soft, files[m])
		}
	})

	step("restored", func(t *testing.T) {
		for _, m := range c.members {
			labels := slices.Delete(keysOfNode(m), 1, 2) // each key has to keep its own package key
			c.lose(t, m, labels...)
			for _, to := range c.members {
				c.restores(t, to, c.open(t, to, files[m]), labels...)
			}
		}
	})

	step("with smart cards", func(t *testing.T) {
		cards := requireCards(t, last)
		label := keysOfNode(last)[1]
		file := downloaded(t, last)
		c.lose(t, last, label)

		r := c.open(t, last, file)
		for _, card := range cards {
			if _, err := last.Restores.Restore(ctx, console, restore.Choice{ID: r.ID, Keys: []string{label}}); !acts.IsRefusal(err) {
				t.Fatalf("a restore without enough cards: %v", err)
			}
			var err error
			r, err = last.Restores.GiveCard(ctx, console, r.ID, cardAnswers(t, r.Cards.Text, card))
			must(t, err)
		}

		c.restores(t, last, r, label)
	})

	carl := newPerson(t, first, "carl", model.CryptoOfficer)
	vera := newPerson(t, first, "vera", model.Auditor)
	newPerson(t, first, "otto", model.Auditor)
	_, err := first.Cluster.Apply(ctx, &commands.SetSlotSettings{Slot: "pki", Uses: model.HeldKinds(), Accounts: model.AllAccounts}, console)
	must(t, err)
	must(t, first.Approvals.SetPolicy(ctx, console, "escrow.recover", 1, model.Auditor, nil))

	master := func(t *testing.T, on *Member, label, kind string) {
		nodetest.CatchUp(t, first, c.members...)
		made, err := on.Escrow.CreateMaster(ctx, console, escrow.NewMaster{Slot: "pki", Label: label, Active: true})
		if err != nil || made.Type != kind {
			t.Fatalf("%+v, %v", made, err)
		}
		for _, m := range c.members {
			nodetest.Eventually(t, "all know where it is", func() bool { return len(escrow.Holders(m.State(), "pki", made.Fingerprint)) == 1 })
		}
	}

	step("escrow for an EC key", func(t *testing.T) {
		master(t, c.soft, "by ECDH", "EC P-521")
		for _, m := range c.devices {
			c.recovers(t, m, keysOfNode(m)[0], carl, vera)
		}
	})

	step("escrow for an RSA key", func(t *testing.T) {
		if _, err := last.Escrow.CreateMaster(ctx, console, escrow.NewMaster{Slot: "pki", Label: "never"}); last != first &&
			(!acts.IsRefusal(err) || !strings.Contains(err.Error(), "another HSM")) {
			t.Errorf("a master escrow key where RSA-OAEP does not exist on its own: %v", err)
		}
		master(t, first, "by RSA", "RSA 3072")
		for _, m := range c.members {
			c.recovers(t, m, keysOfNode(m)[2], carl, vera)
		}
	})

	step("a copy is bound to its node", func(t *testing.T) {
		label := keysOfNode(first)[2]
		fp := c.prints[label]
		listed := first.State().Escrow.Keys[fp]
		var fields map[string]json.RawMessage
		must(t, json.Unmarshal(listed.Wrapped, &fields))
		fields["source"] = json.RawMessage(`"` + c.soft.Name() + `"`)
		listed.Wrapped, _ = json.Marshal(fields)
		listed.SHA256 = acts.DigestHex(listed.Wrapped)
		listed.Checks = nil
		act := acts.Act{
			Caller:     console,
			Permission: model.MayManageKeys,
			Name:       "escrow.take",
			Object:     "slot/pki",
			Key:        model.ActKey{Fingerprint: fp, Label: label},
			Escrow:     listed.Master,
		}
		must(t, c.soft.host.Acts.Do(ctx, act, func() error {
			_, err := c.soft.Cluster.Apply(ctx, &commands.PutEscrowed{Key: fp, Escrowed: listed}, console)
			return err
		}))

		nodetest.Eventually(t, "the copy has failed", func() bool {
			return strings.Contains(coverage.EscrowCopyOf(c.soft.State(), fp).Problem, "does not open it")
		})
	})

	step("a security level keeps a drill in the slot", func(t *testing.T) {
		_, err := first.Slots.SetLevel(ctx, console, "pki", first.Name(), 3)
		must(t, err)
		drilled(t, first, files[first])
		downloaded(t, first)

		for _, act := range []string{"backup.drill", "backup.create"} {
			nodetest.Eventually(t, act+" says what passes through software", func() bool {
				return slices.ContainsFunc(first.State().Audit, func(e model.Entry) bool {
					return e.Act == act && strings.Contains(e.Detail, "level 3 pass through the admin token")
				})
			})
		}

		if nodes := coverage.ThroughSoftware(first.State().Slots["pki"]); !slices.Equal(nodes, []string{first.Name()}) {
			t.Errorf("the pages name %q", nodes)
		}

		must(t, first.Slots.Deactivate(ctx, console, "pki"))
		if _, err := drill(t, first, files[first], c.code); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "activate the slot") {
			t.Errorf("a drill while the slot is closed: %v", err)
		}
	})
}
