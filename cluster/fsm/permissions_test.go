package fsm

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// roleActors are who tries each command, in the order of the columns of testdata/permissions.txt. The
// commands that are about a slot are about "payments" or a slot that is made by them.
var roleActors = []struct {
	column string
	roles  []model.RoleGrant
}{
	{"none", nil},
	{"au", []model.RoleGrant{{Role: model.Auditor}}},
	{"cu", []model.RoleGrant{{Role: model.CryptoUser}}},
	{"cu+", []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{"payments"}}}},
	{"cu-", []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{"other"}}}},
	{"co", []model.RoleGrant{{Role: model.CryptoOfficer}}},
	{"co+", []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"payments"}}}},
	{"co-", []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"other"}}}},
	{"so", []model.RoleGrant{{Role: model.SecurityOfficer}}},
}

// wantPermissions tries every command, and every act by its permission, role by role, and compares who may
// with the table that people can read. A command without a line fails.
func wantPermissions(t *testing.T, base *state.State, cmds map[string]commands.Command) {
	t.Helper()
	base = play(t, base, step{"node1", anna, &commands.PutSeat{Slot: "other", Seat: testSeat("900")}})
	for i, r := range roleActors {
		base = unruled(t, base, person(fmt.Sprintf("role-%d", i), r.roles...))
	}
	for p, g := range model.Permissions {
		if len(g.Roles) == 0 || p == model.MayEndAct {
			continue
		}
		act := &commands.BeginAct{ID: "act-77", Act: "test", Object: "object", Permission: p}
		if g.Slots {
			act.Slot = "payments"
		}
		cmds["act by "+string(p)] = act
	}
	want := readTable(t, filepath.Join("testdata", "permissions.txt"))
	for _, name := range slices.Sorted(maps.Keys(cmds)) {
		var got []string
		for i := range roleActors {
			got = append(got, may(t, base, step{"node1", as(fmt.Sprintf("role-%d", i)), cmds[name]}))
		}
		got = append(got, may(t, base, step{"node1", console, cmds[name]}), may(t, base, step{"node1", daemon1, cmds[name]}))
		line := fmt.Sprintf("%-28s %s", name, strings.Join(got, " "))
		if want[name] != strings.Join(got, " ") {
			t.Errorf("who may differs from testdata/permissions.txt; it is\n%s\nand there stands\n%-28s %s", line, name, want[name])
		}
		delete(want, name)
	}
	wantTokenPermissions(t, base, cmds)
	for name := range want {
		t.Errorf("testdata/permissions.txt tells of %q, which there is not", name)
	}
}

// inPerson are the commands of wantPermissions that no API token may send.
var inPerson = strings.Fields(`keys.confirm-loss approval.approve approval.reject api-token.create account.password account.reset
	factor.totp factor.passkey factor.certificate factor.remove custodian.put custodian.card custodian.card-gone custodian.hand-over seat.carry signing.resume signing.code backup.code backup.cards backup.card backup.card-gone
	invite.add owner.replace cluster.force slot.wrapping-key export.open provider.set provider.remove`)

// wantTokenPermissions tries every command with tokens of an account that has all roles. Each token may do what an account with only
// its roles may, except for what people do in person.
func wantTokenPermissions(t *testing.T, base *state.State, commands map[string]commands.Command) {
	t.Helper()
	var all []model.RoleGrant
	for _, role := range model.Roles() {
		all = append(all, model.RoleGrant{Role: role})
	}
	base = unruled(t, base, person("owner", all...))
	for i, r := range roleActors {
		if r.roles == nil { // for a token, that means all
			continue
		}
		name := fmt.Sprintf("role-%d", i)
		base = unruled(t, base, step{"node1", as("owner"), testAPIToken("owner", name, r.roles...)})
		for kind, cmd := range commands {
			want := may(t, base, step{"node1", as(name), cmd})
			if slices.Contains(inPerson, kind) || rules.Permission(cmd) == model.MayApprove {
				want = "-"
			}
			if kind == "account.end-sessions" && !slices.ContainsFunc(r.roles, func(g model.RoleGrant) bool { return g.Role == model.SecurityOfficer }) {
				want = "-" // also for the token's own account
			}
			if got := may(t, base, step{"node1", viaToken("owner", name), cmd}); got != want {
				t.Errorf("%s with a token for %v: %s, want %s", kind, r.roles, got, want)
			}
		}
	}
}

// may tells whether a step is allowed: whatever else may be wrong with it, it is not denied.
func may(t *testing.T, s *state.State, st step) string {
	t.Helper()
	if _, err := try(t, s, st); isCode(err, model.Denied) {
		return "-"
	}
	return "y"
}

// readTable reads lines of a name, two spaces or more, and the rest, with single spaces in it.
func readTable(t *testing.T, path string) map[string]string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	table := map[string]string{}
	for line := range strings.Lines(string(b)) {
		if line = strings.TrimRight(line, "\n"); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, rest, _ := strings.Cut(line, "  ")
		if _, twice := table[name]; twice {
			t.Errorf("%s: %q is there twice", path, name)
		}
		table[name] = strings.Join(strings.Fields(rest), " ")
	}
	return table
}
