package apiserver

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/clients/signing"
)

var update = flag.Bool("update", false, "write testdata/permissions.txt; review the difference")

func TestEachOperationHasOneHandler(t *testing.T) {
	routes := allRoutes()
	seen := map[string]bool{}
	for _, op := range api.Operations() {
		if key := op.Method + " " + op.Path; seen[key] || seen[op.Name] {
			t.Errorf("%s (%s) is declared twice", op.Name, key)
		} else {
			seen[key] = true
			seen[op.Name] = true
		}
		if !slices.ContainsFunc(routes, func(r route) bool { return r.op == op }) {
			t.Errorf("%s has no handler", op.Name)
		}
	}

	if len(routes) > len(api.Operations()) {
		t.Error("an operation has two handlers")
	}
}

// A column of the permission table is a role: for all slots, for the slot in the path, or for another.
type column struct {
	name  string
	roles []model.RoleGrant
}

func columns() []column {
	list := []column{{name: "none"}}
	for _, role := range model.Roles() {
		short := ""
		for word := range strings.SplitSeq(role, "-") {
			short += word[:1]
		}
		list = append(list, column{short, []model.RoleGrant{{Role: role}}})
		if role == model.CryptoOfficer || role == model.CryptoUser { // the others cannot be limited to slots
			list = append(list,
				column{short + "-here", []model.RoleGrant{{Role: role, Slots: []string{"payments"}}}},
				column{short + "-other", []model.RoleGrant{{Role: role, Slots: []string{"other"}}}})
		}
	}

	return list
}

const tableHead = `# Who reaches the handler of each operation. The cluster decides again where a change is applied.
# y: reached. -: denied. s: only on the socket. 401: not authenticated. 404: not served there.
# The roles are those of an API token, by their initials. "here" is for the slot in the path, "other" for another.
# "client" is an API token for the client in the path.
# "invalid" is a request with no token, or with a wrong, expired or revoked one.
`

// testPermissions calls every operation as every kind of caller, with handlers that do nothing.
func (f *fixture) testPermissions(t *testing.T) {
	stub := New(f.server.cfg)
	for i := range stub.routes {
		stub.routes[i].serve = func(c *call) error { return c.http.NoContent(http.StatusTeapot) }
	}
	network := stub.NetworkHandler()
	with := func(_, secret string) caller { return caller{handler: network, token: secret} }

	expired := with(f.token(t, "admin", "expired", 2*time.Second))
	id, revoked := f.token(t, "admin", "revoked", time.Hour)
	_, err := authn.RevokeToken(t.Context(), f.Cluster, console, f.Name(), id, time.Now())
	must(t, err)
	invalid := []caller{{handler: network}, expired, with("", revoked), with("", authn.TokenPrefix+"AAAAAAAAAAAAAAAAAAAAAAAAAA")}

	// The callers of a group must get the same: a limited token can do what an account with its roles can.
	groups := [][]caller{{{handler: stub.SocketHandler()}}, invalid}
	head := "# operation\t\tsocket\tinvalid"
	for _, c := range columns() {
		var group []caller
		if c.roles == nil {
			group = []caller{with(f.tokenWithoutRoles(t))}
		} else {
			f.account(t, "is-"+c.name, c.roles...)
			group = []caller{with(f.token(t, "is-"+c.name, "all", time.Hour)), with(f.token(t, "admin", c.name, time.Hour, c.roles...))}
		}
		groups = append(groups, group)
		head = head + "\t" + c.name
	}

	groups = append(groups, []caller{with(f.tokenForClient(t))})
	head += "\tclient"

	await.Until(t, time.Minute, "the token expires", func() bool {
		return strings.Contains(errorOf(expired.send(t, http.MethodGet, "/jobs", nil)).Message, "has expired")
	})

	var got strings.Builder
	table := tabwriter.NewWriter(&got, 0, 0, 1, ' ', 0)
	fmt.Fprintln(table, tableHead+head)
	for _, op := range api.Operations() {
		row := op.Method + "\t" + op.Path
		for _, group := range groups {
			first := outcome(group[0].send(t, op.Method, target(t, op), nil))
			for i, c := range group[1:] {
				if other := outcome(c.send(t, op.Method, target(t, op), nil)); other != first {
					t.Errorf("%s after %q: caller %d gets %s, but the first gets %s", op.Name, row, i+1, other, first)
				}
			}
			row += "\t" + first
		}
		fmt.Fprintln(table, row)
	}

	must(t, table.Flush())
	compareTable(t, got.String())
}

func outcome(w *httptest.ResponseRecorder) string {
	switch {
	case w.Code == http.StatusTeapot:
		return "y"
	case errorOf(w).Code == api.NotOnNetwork:
		return "s"
	case w.Code == http.StatusForbidden:
		return "-"
	}
	return fmt.Sprint(w.Code)
}

func compareTable(t *testing.T, got string) {
	const file = "testdata/permissions.txt"
	if *update {
		must(t, os.WriteFile(file, []byte(got), 0o644))
	}

	want, err := os.ReadFile(file)
	must(t, err)
	for line := range strings.Lines(got) {
		if !strings.Contains(string(want), line) {
			t.Errorf("%s lacks this line; if it is right, run this test with -update:\n%s", file, line)
		}
	}

	if !t.Failed() && string(want) != got {
		t.Errorf("%s has other lines too: run this test with -update", file)
	}
}

// tokenWithoutRoles returns a token whose account has lost its only role.
func (f *fixture) tokenWithoutRoles(t *testing.T) (id, secret string) {
	t.Helper()
	const account = "is-none"
	f.account(t, account, model.RoleGrant{Role: model.Auditor})
	id, secret = f.token(t, account, "all", time.Hour)

	_, err := f.Cluster.Apply(t.Context(), &commands.PutAccount{Name: account}, console)
	must(t, err)
	return id, secret
}

// tokenForClient returns a token for the client that the examples of the operations name.
func (f *fixture) tokenForClient(t *testing.T) (id, secret string) {
	t.Helper()
	const name = "build-server"
	_, err := f.Signing.Add(t.Context(), console, signing.NewClient{Name: name, Slot: "payments", AllKeys: true})
	must(t, err)

	admin := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "admin"})
	token, secret, err := authn.CreateToken(t.Context(), f.Cluster, admin, authn.TokenRequest{Name: "job", Client: name}, time.Now())
	must(t, err)
	return token.ID, secret
}
