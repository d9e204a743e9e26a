package apiserver

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/situation"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

var console = callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})

// A fixture is a cluster of one node on SoftHSM, with the slots "payments" and "other".
type fixture struct {
	*node.Member
	server *Server
	config node.Config
	log    lockedBuffer
}

type lockedBuffer struct {
	sync.Mutex
	b bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) contains(text string) bool {
	l.Lock()
	defer l.Unlock()
	return bytes.Contains(l.b.Bytes(), []byte(text))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newFixture(t testing.TB) *fixture {
	t.Helper()
	testenv.Large(t)
	f := new(fixture)
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
	peer := fmt.Sprintf("127.0.0.1:%d", hsmtest.Ports(t, 1))
	log := slog.New(slog.NewTextHandler(&f.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	f.config = node.Config{
		Name: "node1", Dir: filepath.Join(dir, "data"), Version: "1.0-test", PeerListen: peer, PeerAddress: peer, WebURL: "https://127.0.0.1",
		Modules: []node.ModuleConfig{{Name: "softhsm", Path: soft.Path, Env: soft.Env}}, RestartDir: dir, CodesDir: filepath.Join(dir, "codes"),
		Log: log, WeakHashes: true, BackupQuiet: nodetest.NoBackupFollows,
		Heartbeat: nodetest.Heartbeat, Silence: nodetest.Silence, SelfTest: nodetest.SelfTestOnce(soft.Path),
	}
	n, err := node.Open(t.Context(), f.config)
	must(t, err)
	t.Cleanup(n.Close)
	_, err = n.Found(t.Context(), console, "test")
	must(t, err)
	f.Member, err = n.Member()
	must(t, err)
	for _, label := range []string{"payments", "other"} {
		must(t, f.Slots.Create(t.Context(), console, slots.NewSlot{Label: label, Mode: model.Generated}))
	}

	f.server = New(Config{
		Node: n, Log: log, Situation: new(situation.Source), Running: t.Context(), Certificate: webcert.NewStore(n.Name(), n.WebURL(), log),
		Fingerprint: f.Fingerprint, BehindProxy: func() bool { return false },
		ClientCertificate: func(*http.Request) *x509.Certificate { return nil },
		ClientAddress: func(r *http.Request) string {
			host, _, _ := net.SplitHostPort(r.RemoteAddr)
			return host
		},
	})

	f.account(t, "admin", allRoles...)
	return f
}

var allRoles = []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer}, {Role: model.CryptoUser}, {Role: model.Auditor},
	{Role: model.BackupOperator}}

func (f *fixture) account(t testing.TB, name string, roles ...model.RoleGrant) {
	t.Helper()
	const hash = "$argon2id$v=19$m=8,t=1,p=1$c2FsdCBvZiBhIHBlcnNvbg$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA" // of no password
	_, err := f.Cluster.Apply(t.Context(), &commands.PutAccount{Name: name, Roles: roles, Hash: hash, New: true}, console)
	must(t, err)
}

// token creates a token that expires after lifetime.
func (f *fixture) token(t testing.TB, account, name string, lifetime time.Duration, roles ...model.RoleGrant) (id, secret string) {
	t.Helper()
	owner := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: account})
	if len(roles) == 0 {
		roles = f.State().Accounts[account].Roles
	}

	request := authn.TokenRequest{Name: name, Roles: roles, Days: 1}
	token, secret, err := authn.CreateToken(t.Context(), f.Cluster, owner, request, time.Now().Add(lifetime-24*time.Hour))
	must(t, err)
	return token.ID, secret
}

// A caller sends requests to one of the server's handlers.
type caller struct {
	handler http.Handler
	token   string
	address string // a new one for each request if empty, so that none is throttled
}

var addresses atomic.Uint32

// send takes pairs of header names and values.
func (c caller) send(t testing.TB, method, target string, body io.Reader, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(context.WithValue(t.Context(), uidKey{}, uint32(0)), method, api.Prefix+target, body)
	n := addresses.Add(1)
	r.RemoteAddr = c.address + ":1"
	if c.address == "" {
		r.RemoteAddr = fmt.Sprintf("10.0.%d.%d:1", byte(n>>8), byte(n))
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}

	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	w := httptest.NewRecorder()
	c.handler.ServeHTTP(w, r)
	return w
}

// target returns the path of the operation's example, in the slot "payments".
func target(t testing.TB, op *api.Operation) string {
	t.Helper()
	path, err := op.Target(op.Example)
	if err != nil || (strings.Contains(op.Path, ":slot") && !strings.Contains(path, "/payments")) {
		t.Fatalf(`the example of %s needs all parameters of its path, and the slot "payments": %q, %v`, op.Name, path, err)
	}
	return path
}

func errorOf(w *httptest.ResponseRecorder) api.Error {
	var r api.ErrorResponse
	_ = json.Unmarshal(w.Body.Bytes(), &r) // no error is the zero value
	return r.Error
}

// TestServer shares one node among the tests.
//
//make:docs Permissions
func TestServer(t *testing.T) {
	f := newFixture(t)
	t.Run("Permissions", f.testPermissions)
	t.Run("Authentication", f.testAuthentication)
	t.Run("ReachOfJobs", f.testReachOfJobs)
	t.Run("Index", f.testIndex)
	t.Run("Paging", f.testPaging)
	t.Run("Decoding", f.testDecoding)
	t.Run("RevokedWhileWaiting", f.testRevokedWhileWaiting)
	t.Run("BadBodies", f.testBadBodies)
	t.Run("BadParameters", f.testBadParameters)
	t.Run("PendingToken", f.testPendingToken) // last, because its policy cannot be removed
	if f.log.contains(secret) || f.log.contains("panic") {
		t.Error("the log has a secret or a panic")
	}
}
