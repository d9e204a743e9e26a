package webconf

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
)

// TestStartWithToken founds a cluster by pages on an HSM where only the maker's tools create tokens.
func TestStartWithToken(t *testing.T) {
	t.Parallel()
	device := hsmtest.Devices[1]
	a, n := newAppliance(t, "node1", func(c *node.Config) {
		cfg, _ := device.Start(t, filepath.Join(filepath.Dir(c.Dir), device.Name), "identity")
		c.Modules = append(c.Modules, node.ModuleConfig{Name: device.Name, Path: cfg.Path, Env: cfg.Env})
		c.AdminModule = device.Name
	})

	b := withCode(t, a, n)
	b.get("/found").wants(t, http.StatusOK, "Only the HSM’s own tools can create tokens")
	found := func(token, code string) reply {
		return b.post("/found", "cluster", "PKI", "name", testAccount, "password", testPassword, "again", testPassword, "admin_token", token, "admin_code", code)
	}

	found("none", device.Code).wants(t, http.StatusUnprocessableEntity, "shows no token with the label or serial number")
	found("identity", "").wants(t, http.StatusUnprocessableEntity, "Enter the authentication code of token")
	found("identity", "wrong code").wants(t, http.StatusUnprocessableEntity, "it was tried once")
	b.follow(found("identity", device.Code))
	b.arrives().wants(t, http.StatusOK, "This node is now in cluster PKI")
}

// TestRequestWithToken has an owner elsewhere certify a node whose identity is on a token that the maker's tools have created.
func TestRequestWithToken(t *testing.T) {
	t.Parallel()
	device := hsmtest.Devices[1]
	a, _ := newAppliance(t, "node1", func(c *node.Config) {
		cfg, _ := device.Start(t, filepath.Join(filepath.Dir(c.Dir), device.Name), "identity")
		c.Modules = append(c.Modules, node.ModuleConfig{Name: device.Name, Path: cfg.Path, Env: cfg.Env})
		c.AdminModule = device.Name
	})

	s := newSocket(t, a.web)
	var request map[string]string
	ask := map[string]any{"admin_token": "identity", "admin_code": []byte(device.Code)}
	s.ask(post, "/identity/request", ask, http.StatusOK, &request)
	if !strings.Contains(request["request"], "BEGIN CERTIFICATE REQUEST") {
		t.Errorf("the request: %v", request)
	}
}
