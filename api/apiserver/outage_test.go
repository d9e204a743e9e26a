package apiserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/nodetest"
)

// needsHSM matches the operations that use tokens. Their examples name no other machine.
var needsHSM = regexp.MustCompile(`^/(identity|audit/export|sync|escrow|slots|backups(/code)?$)`)

// leftOut would take away what later operations need, or only wait.
var leftOut = []string{"RemoveSlot", "SetIsolation", "DestroyKey", "RemoveKey", "WaitForKeys", "TestSlot"}

// No operation reports an internal error because its HSM or its disk is out of order.
func TestOutages(t *testing.T) {
	var readOnly atomic.Bool
	for name, fail := range map[string]func(*node.Config) error{
		"absent tokens": func(c *node.Config) error {
			tokens := filepath.Join(filepath.Dir(c.Dir), "softhsm", "tokens")
			return errors.Join(os.RemoveAll(tokens), os.Mkdir(tokens, 0o700))
		},
		"dead module": func(c *node.Config) error { return os.RemoveAll(filepath.Join(filepath.Dir(c.Dir), "softhsm")) },
		"read-only disk": func(c *node.Config) error {
			c.Write = func(place string, write func() error) error {
				if readOnly.Load() && strings.HasPrefix(place, "store") {
					return syscall.EROFS
				}
				return write()
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			readOnly.Store(false)
			f := newFixture(t)
			c := caller{handler: f.server.SocketHandler()}
			prepare := func(method, path, body string) string {
				w := c.send(t, method, path, strings.NewReader(body), "Content-Type", api.JSON)
				if w.Code >= http.StatusBadRequest {
					t.Fatalf("%s: %s", path, w.Body)
				}
				return w.Body.String()
			}

			prepare(http.MethodPost, "/slots/payments/keys", `{"label": "root-ca"}`) // the key of the examples
			var made api.NewRecoveryCode
			must(t, json.Unmarshal([]byte(prepare(http.MethodPost, "/backups/code", "{}")), &made))
			prepare(http.MethodPut, "/backups/code", `{"code": "`+made.Code+`"}`)

			cfg := f.server.cfg
			cfg.Node.Close()
			must(t, fail(&f.config))
			var err error
			cfg.Node, err = node.Open(t.Context(), f.config)
			must(t, err)
			t.Cleanup(cfg.Node.Close)
			m, err := cfg.Node.Member()
			must(t, err)
			nodetest.Eventually(t, "the node leads", func() bool { return m.Cluster.Status().Quorum })
			readOnly.Store(true)
			c.handler = New(cfg).SocketHandler()
			renewal := errorOf(c.send(t, http.MethodPost, "/identity/renew", strings.NewReader("{}"), "Content-Type", api.JSON))
			if f.config.Write == nil && (renewal.Code != api.Unavailable || !strings.Contains(renewal.Message, "admin token")) {
				t.Errorf("renewing the identity: %+v", renewal)
			}

			for _, op := range api.Operations() {
				if !needsHSM.MatchString(op.Path) || op.Method == http.MethodDelete || slices.Contains(leftOut, op.Name) {
					continue
				}
				var body bytes.Buffer
				if op.Consumes == api.JSON {
					must(t, json.NewEncoder(&body).Encode(op.Example))
				}
				e := errorOf(c.send(t, op.Method, target(t, op), &body, "Content-Type", op.Consumes))
				t.Logf("%s: %s %s", op.Name, e.Code, e.Message)
				if e.Code == api.Internal {
					t.Errorf("%s: an internal error", op.Name)
				}
			}
		})
	}
}
