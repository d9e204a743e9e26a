package webconf

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestTextsAboutIsolatedSlot covers visible things that refer to a closed, isolated slot: the slot that had its token before, an
// application that waits for one of its applications, and a backup that lacks its keys.
func TestTextsAboutIsolatedSlot(t *testing.T) {
	t.Parallel()
	nas := t.TempDir()
	ctx := t.Context()
	a := newCluster(t, 1, func(c *node.Config) { c.Backups = []backups.DestinationConfig{{Name: "nas", Directory: nas}} })[0]

	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	a.administrator(t)
	a.slot(t, "open", model.Generated)
	a.slot(t, "former", model.Manual)
	serial := a.State().Slots["former"].Seats["node1"].Serial
	must(nodetest.RemoveSlot(ctx, a.Slots, root, "former"))
	must(nil, a.Slots.Create(ctx, root, slots.NewSlot{Label: hiddenSlot, Mode: model.Manual, Serial: serial, Code: []byte(testCode)}))
	must(a.Issuing.Create(ctx, root, hiddenSlot, issuing.NewKey{Label: "zyxkey"}))
	eventually(t, "the key is listed", func() bool { return a.State().Keys[hiddenSlot]["node1"].List().Len() == 1 })
	must(nil, a.Slots.Deactivate(ctx, root, hiddenSlot))
	for _, app := range []model.App{{Name: "zyxapp", Slots: []string{hiddenSlot}}, {Name: "shop", Slots: []string{"open"}, After: []string{"zyxapp"}}} {
		app.Restart.Kind = model.RestartNone
		must(a.Cluster.Apply(ctx, &commands.PutApp{App: app}, root))
	}

	code, err := a.Backups.NewCode(root.Actor, false)
	must(code, err)
	must(nil, a.Backups.ConfirmCode(ctx, root, code))
	must(a.Cluster.Apply(ctx, &commands.SetIsolation{Slot: hiddenSlot, Isolated: true}, root))

	for name, b := range map[string]*browser{testAccount: a.loggedIn(t), "carl": a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})} {
		_, token, err := authn.CreateToken(ctx, a.Cluster, callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: name}),
			authn.TokenRequest{Name: "t", Roles: a.State().Accounts[name].Roles}, time.Now())
		must(token, err)
		check := func(r reply, revealing string) {
			t.Helper()
			if name == testAccount {
				r.wants(t, http.StatusOK, revealing)
			} else if at := strings.Index(r.body, hiddenPrefix); at >= 0 || r.status != http.StatusOK {
				t.Errorf("the other team gets status %d with %.200q", r.status, r.body[max(0, at-100):])
			}
		}

		check(b.get("/slots"), "now in slot")
		check(b.get("/applications/shop"), "zyxapp")
		check(b.follow(b.post("/backups")), "1 key of slot "+hiddenSlot)
		check(b.do(get, api.Prefix+"/slots", nil, "Authorization", "Bearer "+token), "now_in")
		check(b.do(get, api.Prefix+"/applications/shop", nil, "Authorization", "Bearer "+token), "application zyxapp, which waits")
	}
}
