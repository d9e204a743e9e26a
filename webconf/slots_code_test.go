package webconf

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
)

// On a YubiHSM, the number of the key that a code begins with has a field of its own, wherever the code is asked for.
func TestNamedCode(t *testing.T) {
	t.Parallel()
	device := hsmtest.Devices[4]
	var token hsm.TokenInfo
	one := newCluster(t, 1, func(c *node.Config) {
		var cfg hsm.Config
		cfg, token = device.Start(t, filepath.Join(filepath.Dir(c.Dir), device.Name), "payroll")
		c.Modules = append(c.Modules, node.ModuleConfig{Name: device.Name, Path: cfg.Path, Env: cfg.Env})
	})[0]

	one.administrator(t)
	b := one.loggedIn(t)
	password := device.Code[4:]
	b.get("/new-slot?module="+device.Name+"&serial="+token.Serial).wants(t, http.StatusOK, "Number of the authentication key", "Password")
	take := func(number string) reply {
		return b.post("/new-slot", "label", "hard", "serial", token.Serial, "module", device.Name,
			"sync", "manual", "mode", model.Manual, "named-present", "key", "name-present", number, "present", password)
	}

	if page := take("first"); !strings.Contains(page.body, `value="first"`) || strings.Contains(page.body, password) {
		t.Error("the form does not keep the number, or keeps the password")
	}

	take("first").wants(t, http.StatusUnprocessableEntity, "has up to four hexadecimal digits")
	next := take("1").location() // the slot, or on a busy machine the job that creates it
	eventually(t, "the slot is ready", func() bool { return strings.Contains(b.get(next).text(), "Slot hard is ready on node1.") })
	b.get("/slots/hard/mode").wants(t, http.StatusOK, "Number of the authentication key") // to have the node store it
	b.follow(b.post("/slots/hard/deactivate")).wants(t, http.StatusOK, "has been deactivated")
	b.get("/slots/hard/activate").wants(t, http.StatusOK, "Number of the authentication key")
	b.get(paths.Activation).wants(t, http.StatusOK, "Number of the authentication key for hard", "Password for hard")
	b.follow(b.post("/slots/hard/activate", "named-code", "key", "name-code", "0x0001", "code", password)).wants(t, http.StatusOK, "Slot hard is active on node1.")
	b.follow(b.post("/slots/hard/mode", "mode", slots.Kept, "named-old", "key", "name-old", "1", "old", password)).wants(t, http.StatusOK,
		"code of slot hard is now stored on node1")
}

func TestWeakCodeIsRefused(t *testing.T) {
	t.Parallel()
	one := newCluster(t, 1)[0]
	one.administrator(t)
	b := one.loggedIn(t)

	const weak, reason = "12345678", "The authentication code is easy to guess"
	b.post("/new-slot", "label", "root", "mode", model.Manual, "code", weak, "again", weak).wants(t, http.StatusUnprocessableEntity, reason)
	b.follow(b.post("/new-slot", "label", "root", "mode", model.Manual, "code", testCode, "again", testCode)).wants(t, http.StatusOK, "Slot root is ready")

	const other = "plum river 4711"
	b.post("/slots/root/code", "old", testCode, "new", weak, "again", weak).wants(t, http.StatusUnprocessableEntity, reason)
	b.follow(b.post("/slots/root/code", "old", "\ufeff"+testCode+"\r\n", "new", other, "again", other)).wants(t, http.StatusOK, "has been changed")
}
