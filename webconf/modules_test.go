package webconf

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/hsmpages"
)

func modulePages(v *situation.Situation, text string) []base.Page {
	secret := libraries.Library{ID: text, Path: text, Asks: []libraries.Setting{{Name: "a", Label: text, Secret: true}, {Name: "b", Label: "B", Optional: true}}}
	entries := []modules.Entry{
		{Name: "softhsm", Library: text, Configured: true, Slots: []string{text}, EffectiveCallBudget: 5},
		{Name: "luna", Nickname: text, Library: text, Problem: text, By: "account/alice", Time: v.Now},
		{Name: "old", Nickname: text, Library: text, Disabled: true, Slots: []string{text, "b"}, By: "account/alice", Time: v.Now},
	}
	return []base.Page{
		{
			Name:  "modules",
			Title: "Modules",
			Nav:   "/hsm",
			Data:  hsmpages.ModulesView{Node: v.Node, Modules: entries, Libraries: []libraries.Library{secret, {ID: "/x.so", Path: "/x.so", Problem: text}}},
		},
		{Name: "modules", Title: "Modules", Nav: "/hsm", Data: hsmpages.ModulesView{Node: v.Node}},
		{
			Name:   "newmodule",
			Title:  "Register",
			Nav:    "/hsm",
			Crumbs: hsmpages.ModuleCrumbs,
			Form:   failed("module", text),
			Data:   hsmpages.NewModuleView{Node: v.Node, Library: secret},
		},
		{Name: "module", Title: "Module", Nav: "/hsm", Form: failed("nickname", text), Data: entries[1]},
		{Name: "module", Title: "Module", Nav: "/hsm", Form: failed("remove", text), Data: entries[2]},
	}
}

// TestRegisterModule: an administrator registers a second HSM, creates a slot and a CA on it, and finds both after a restart of the
// daemon. Libraries that crash, hang or are none leave the daemon as it was.
func TestRegisterModule(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	second := hsmtest.SoftHSM(t, filepath.Join(dir, "second"))
	broken, faults := hsmtest.NewFaulty(t, dir, second)
	text := filepath.Join(dir, "text.so")
	if err := os.WriteFile(text, []byte("this is no library"), 0o644); err != nil {
		t.Fatal(err)
	}

	conf := second.Env["SOFTHSM2_CONF"]
	var cfg node.Config
	a := newCluster(t, 1, func(c *node.Config) {
		c.LibraryOwner = os.Getuid()
		c.Libraries = []libraries.Listed{
			{Name: "second", Path: second.Path, Ask: []string{"SOFTHSM2_CONF"}},
			{Name: "broken", Path: broken.Path, Env: broken.Env},
			{Name: "text", Path: text},
		}
		cfg = *c
	})[0]

	a.administrator(t)
	b := a.loggedIn(t)
	b.get("/hsm/modules").wants(t, http.StatusOK, "Set in the configuration file", "Register a module of second", "libsofthsm2.so")
	b.get("/hsm/new-module?library=/etc/passwd").wants(t, http.StatusNotFound)
	register := func(library, nickname string, more ...string) reply {
		return b.post("/hsm/new-module", append([]string{"library", library, "nickname", nickname}, more...)...)
	}

	register(text, "X").wants(t, http.StatusNotFound) // a path is no choice
	register("text", "X").wants(t, http.StatusUnprocessableEntity, "does not work as a PKCS#11 module, so it was not started", "not a PKCS#11 library")
	register("second", "").wants(t, http.StatusUnprocessableEntity, "Enter a nickname")
	register("second", "SoftHSM", "secret-SOFTHSM2_CONF", conf).wants(t, http.StatusUnprocessableEntity, "choose another name")
	register("second", "Rack 2").wants(t, http.StatusUnprocessableEntity, "SOFTHSM2_CONF: it is missing")
	faults.Set(t, hsmtest.Fault{Call: "C_Initialize", Do: hsmtest.Crash})
	register("broken", "Crashes").wants(t, http.StatusUnprocessableEntity, "so it was not started")
	faults.Set(t)

	b.follow(register("second", "Rack 2", "secret-SOFTHSM2_CONF", conf)).wants(t, http.StatusOK, "Module rack-2 is registered and running", "Rack 2")
	b.follow(b.post("/new-slot", "label", "CA", "module", "rack-2", "mode", model.Generated, "sync", model.ByHand)).wants(t, http.StatusOK, "Slot CA is ready")
	root := b.post("/slots/CA/new-key", "label", "root", "type", "ec-p384", "certificate", "yes").location()
	b.follow(b.post(root, "use", "ca", "signer", "self", "common_name", "Root CA")).wants(t, http.StatusOK, "The certificate was created.")
	b.get("/hsm").wants(t, http.StatusOK, "1 of 1 token connected, 1 active", "module rack-2 on node1")
	b.post("/hsm/modules/rack-2/remove").wants(t, http.StatusUnprocessableEntity, "use module rack-2: CA")
	b.post("/hsm/modules/softhsm", "nickname", "X").wants(t, http.StatusNotFound)
	b.follow(b.post("/hsm/modules/rack-2", "nickname", "Rack 3")).wants(t, http.StatusOK, "Rack 3")
	b.post("/hsm/modules/rack-2", "budget", "many").wants(t, http.StatusUnprocessableEntity, "Enter a number of calls")
	b.post("/hsm/modules/rack-2", "budget", "1001").wants(t, http.StatusUnprocessableEntity, "from 1 to 1000")
	b.follow(b.post("/hsm/modules/rack-2", "budget", "20")).wants(t, http.StatusOK, "Budget: 20 calls a second")

	b.follow(b.post("/hsm/modules/rack-2", "disabled", "yes")).wants(t, http.StatusOK, "Module rack-2 is disabled")
	if s, err := a.Slots.One("CA"); err != nil || s.State == model.Active {
		t.Errorf("the slot of a disabled module: %+v, %v", s, err)
	}

	b.get("/hsm").wants(t, http.StatusOK, "0 of 1 token connected", "(Rack 3)", "Enable the module")
	b.get("/alerts").wants(t, http.StatusOK, "Slot CA is not working on node1", "an administrator has disabled it")
	open := func(m *node.Member) {
		t.Helper()
		eventually(t, "the slot is open", func() bool { return slices.Contains(m.Slots.Active(), "CA") })
	}

	b.follow(b.post("/hsm/modules/rack-2", "disabled", "no")).wants(t, http.StatusOK, "running again", "Budget: 20 calls a second")
	open(a.Member)
	trail := b.get("/audit?text=rack-2")
	trail.wants(t, http.StatusOK, "Module registered", "Module changed", "alice", "budget of 20 calls a second")
	if data, err := os.ReadFile(filepath.Join(cfg.Dir, "node.db")); err != nil || strings.Contains(string(data), conf) || strings.Contains(trail.body, conf) {
		t.Errorf("what was entered can be read (%v)", err)
	}

	a.Node().Close()
	again, err := node.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(again.Close)
	m, err := again.Member()
	if err != nil {
		t.Fatal(err)
	}
	open(m)
	fingerprint := regexp.MustCompile(`[0-9a-f]{64}`).FindString(root)
	eventually(t, "its key is listed", func() bool { return m.State().Keys["CA"]["node1"].List().Has(fingerprint) })
}
