package webconf

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
)

// TestAddedDestinationAndRecipient sets both once, for three nodes of which the last allows no address.
func TestAddedDestinationAndRecipient(t *testing.T) {
	t.Parallel()
	var posts atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		posts.Add(1)
		if r.URL.Path != "/secret-path" || r.Header.Get("Authorization") != "Bearer secret-bearer" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer hook.Close()

	nas := t.TempDir()
	allowed := []string{nas, hook.Listener.Addr().String()}
	dirs := map[string]string{}
	nodes := newCluster(t, 3, func(c *node.Config) {
		dirs[c.Name] = c.Dir
		if c.Name != "node3" {
			c.Allowed = allowed
		}
	})

	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	bob := a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	b.post("/policies", "act", "recipient.set", "needs", "1", "role", model.SecurityOfficer).wants(t, http.StatusSeeOther)

	recipient := []string{"kind", "json", "name", "tickets", "severity", "bad", "bearer_secret", "secret-bearer", "url"}
	refused := b.post(alertpages.NewRecipientPath, append(recipient, "https://other.example/secret-path")...)
	refused.wants(t, http.StatusUnprocessableEntity, "allowed_addresses")
	request := b.post(alertpages.NewRecipientPath, append(recipient, hook.URL+"/secret-path")...).location()
	bob.get(request).wants(t, http.StatusOK, hook.URL)
	if len(a.State().Recipients) > 0 {
		t.Fatal("the recipient was added without approval")
	}

	eventually(t, "another node has the secrets of the request", func() bool {
		files, _ := filepath.Glob(filepath.Join(dirs["node2"], "outbound", "*.json"))
		return len(files) == 2
	})

	bob.approves(request)
	for _, n := range nodes {
		eventually(t, n.Name()+" has the recipient", func() bool { return len(n.Node().Reporter().NodeRecipients()) == 1 })
		before := posts.Load()
		results, err := n.TestNotifications(t.Context(), root, "tickets")
		if may := n.Name() != "node3"; err != nil || results[0].Delivered != may || (posts.Load() > before) != may {
			t.Errorf("test on %s: %+v, %v", n.Name(), results, err)
		}
	}

	eventually(t, "the alert", func() bool {
		return strings.Contains(b.get(paths.Alerts).text(), "node3 cannot send to the recipient tickets")
	})

	for _, r := range []reply{
		refused, b.get(request), b.get(paths.Notifications), b.get(alertpages.RecipientsPath + "/tickets"), b.get("/audit"), {body: a.log.String()},
	} {
		if strings.Contains(r.body, "secret-path") || strings.Contains(r.body, "secret-bearer") {
			t.Errorf("a secret is in %.200q", r.text())
		}
	}

	b.post(backuppages.NewDestinationPath, "kind", "directory", "name", "nas", "address", t.TempDir()).
		wants(t, http.StatusUnprocessableEntity, "allowed_addresses")
	b.follow(b.post(backuppages.NewDestinationPath, "kind", "directory", "name", "nas", "address", nas+"/")).wants(t, http.StatusOK, "is saved", nas)
	b.post(backuppages.NewDestinationPath, "kind", "directory", "name", "nas", "address", nas).wants(t, http.StatusUnprocessableEntity, "exists already")
	b.post(paths.Destinations+"/nas", "kind", "directory", "version", "1", "address", nas).wants(t, http.StatusConflict, "in the meantime")
	for _, n := range nodes {
		eventually(t, n.Name()+" has the destination", func() bool { return len(n.Backups.Runs()) == 2 })
	}

	b.follow(b.post(paths.Destinations+"/nas/test", "on-form", "test-nas", "on", "node1", "on", "node2", "on", "node3")).
		wants(t, http.StatusOK, "written to nas and read back", "node3 may not use this address")
	a.firstBackup(t)
	stored := func(node string) bool {
		files, _ := filepath.Glob(filepath.Join(nas, "*-"+node+"-*.tar"))
		return len(files) > 0
	}

	eventually(t, "the backups of two nodes", func() bool { return stored("node1") && stored("node2") })
	eventually(t, "the failure of node3", func() bool {
		return strings.Contains(b.get(paths.Destinations).text(), "node3 may not use this address")
	})

	if stored("node3") {
		t.Error("node3 has used an address that it does not allow")
	}

	nodes[2].Node().Reconfigure(node.Config{Allowed: allowed})
	eventually(t, "the backup of node3, after a reload", func() bool { return stored("node3") })
	if page := b.get(paths.Destinations).text(); strings.Contains(page, "Stored at") {
		t.Errorf("all nodes use the added address, but: %s", page)
	}

	own := t.TempDir()
	nodes[2].Node().Reconfigure(node.Config{Allowed: allowed, Backups: []backups.DestinationConfig{{Name: "nas", Directory: own}}})
	eventually(t, "the address from the file of node3", func() bool { return strings.Contains(b.get(paths.Destinations).text(), own) })
	nodes[2].Node().Reconfigure(node.Config{Allowed: allowed})

	b.follow(b.post(paths.Destinations+"/nas/remove", "name", "nas")).wants(t, http.StatusOK, "is removed")
	for _, n := range nodes {
		eventually(t, n.Name()+" has only its own destination", func() bool { return len(n.Backups.Runs()) == 1 })
	}
	b.get("/audit").wants(t, http.StatusOK, "Destination for backups removed", "Recipient of notifications added or changed")
}
