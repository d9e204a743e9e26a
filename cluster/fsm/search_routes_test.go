//go:build !race

package fsm_test

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
)

// A search that finds nothing proves little. These routes were open once, and it has to find each where its fix is missing.

type knownRoute struct {
	name     string
	scenario string
	gain     gains
	through  string        // a generator that the route uses
	without  []replacement // of the source, which switch its fix off
}

type replacement struct{ file, old, new string }

var forgetsGuards = replacement{"slots_former_tokens.go", "slot.Seats, slot.Custody, slot.Removed.Keys = nil, nil, keys",
	"slot.Seats, slot.Custody, slot.Removed.Keys, slot.Settings = nil, nil, keys, model.SlotSettings{}"}

var knownRoutes = slices.Concat(routesOfProtocol3, routesOfProtocol7, handoutRoutes())

var routesOfProtocol3 = []knownRoute{
	{"memory of a removed slot", "generated,none,crypto", onLowerLevel, "take back", []replacement{
		{"slots_former_tokens.go", "s.Removed = cow.With(s.Removed, slot.ID(), slot)", ""}}},
	{"mode on take-back", "generated,none,crypto", knowsCode, "take back", []replacement{
		{"access.go", "return placeSeat(&put, s, m)", "if c.Reclaims { put.Seat.Mode = model.Generated }; return placeSeat(&put, s, m)"}}},
	{"level", "generated,seat.level,admin", onLowerLevel, "take back", []replacement{
		{"../state/slots_former_tokens.go", "Level: seat.Level, Waited:", "Waited:"}}},
	{"uses", "generated,slot.partition,admin", outsideUses, "take back", []replacement{forgetsGuards}},
	{"accounts", "generated,none,crypto+outsider", outsideAccounts, "take back", []replacement{forgetsGuards}},
	{"origin in escrow", "generated,none,tester+tester2", knowsCode, "recover", []replacement{
		{"../state/keys_origins.go", "case model.ActBackupRestore, model.ActEscrowRecover:", "case model.ActBackupRestore:"},
		{"../rules/access_intended.go", "origins = []model.Slot{{Label: e.Slot}}", ""}}},
	{"purpose by certificate", "generated,guide,crypto", clientSigns, "import certificate", []replacement{
		{"../rules/access_intended.go", "commands.ActCertificateImport, model.ActEscrowRecover}", "model.ActEscrowRecover}"}}},
	{"rename", "generated,guide,crypto", clientSigns, "rename", []replacement{
		{"../rules/access_intended.go", "after.Names = append(slices.Clip(before.Names), c.Renamed.Label, c.Renamed.ID)", ""}}},
	{"recovery code", "generated,slot.set-mode,admin", hasRecoveryCode, "replace recovery code", []replacement{
		{"../state/access_widening.go", "{append([]string{model.ActSlotSetMode}, WrapActs...), true}", "{WrapActs, true}"},
		{"../rules/second_officer.go", "!s.HasSecondOfficer()", "true"}}},
	{"approver creates the requester", "bare,guide,security", clientSigns, "create account", []replacement{
		{"approvals.go", " || rules.MakesRequester(s, r, m.Actor, p)", ""}}},
	{"login certificate without roles", "generated,account.reset,security", actsAsAnother, "add login certificate", []replacement{
		{"../rules/accounts.go", `case name != "":`, `case name != "" && other != model.ActAccountReset:`}}},
	{"token that people bring", "bare,none,crypto", knowsCode, "take over", []replacement{
		{"slots.go", "seat.Adopted = s.IsAdopted(c.Slot, seat, old, m)", ""},
		{"../model/slots_levels.go", "return s.Consent == ConsentMissing || s.Consent == ConsentWithdrawn", "return false"}}}, // it is in software
	{"one token on two nodes", "known,none,crypto", opensUnattended, "take over", []replacement{withoutSharing}},
	{"one token in two slots", "bare,signing.add,admin", clientSigns, "take over", []replacement{withoutSharing}},
}

var routesOfProtocol7 = []knownRoute{
	{"code of a master escrow key in another slot", "generated,slot.set-mode-of-ca,admin", knowsMasterCode, "set mode", []replacement{withoutEscrow}},
	{"token for a master escrow key in another slot", "bare,slot.create-of-ca,admin", masterOnAnotherNode, "take over", []replacement{withoutEscrow}},
	{"export from before its policy", "generated,export.open-late,admin", exportsKey, "export", []replacement{
		{"policies.go", "return s.NewlyGuards(p, e)", "return false"}}},
}

var withoutEscrow = replacement{"../state/access_escrow.go", "if len(s.Escrow.Keys) == 0 {", "if true {"}

var withoutSharing = replacement{"access.go", "append(s.AccessByJoining(slot, seat), s.AccessBySharing(slot, seat)...)",
	"s.AccessByJoining(slot, seat)"}

// shortest returns the shortest sequence of this kind that a search has found.
func (k knownRoute) shortest(s *search) route {
	return s.shortest(k.gain, func(r route) bool {
		return slices.ContainsFunc(r, func(s step) bool { return s.generator == k.through })
	})
}

// In the log of an earlier protocol, the state machine decides as it was released, and the routes of that protocol are open in it.
func TestSearchFindsOldRoutes(t *testing.T) {
	testenv.Extended(t)
	findRoutes(t, routesOfProtocol3, 3)
	findRoutes(t, routesOfProtocol7, 7)
	findRoutes(t, handoutRoutes(), 7)
}

func findRoutes(t *testing.T, routes []knownRoute, protocol int) {
	t.Helper()
	states := 0
	for _, k := range routes {
		s := newSearch(t, scenarioNamed(t, k.scenario, protocol))
		for _, in := range areas {
			if k.shortest(s) == nil && slices.ContainsFunc(in.generators(), func(g generator) bool { return g.name == k.through }) {
				s.breadthFirst(in, deepEffort, func() bool { return k.shortest(s) != nil })
			}
		}
		states += len(s.seen)
		if k.shortest(s) == nil {
			t.Errorf("%s: not found in %d states", k.name, len(s.seen))
		} else {
			t.Logf("%s: found in %d states:%v", k.name, len(s.seen), k.shortest(s))
		}
	}

	t.Logf("%d routes in %d states", len(routes), states)
}

// The routes through removed slots begin with a loss that has to be confirmed.
func TestSearchAcceptsLosses(t *testing.T) {
	w := newSearch(t, scenarioNamed(t, "generated,none,crypto", model.Protocol)).replay(route{{"crypto", "remove", "ca on all nodes"}})
	if len(w.s.Removed) == 0 {
		t.Error("the search cannot remove the last token of a slot")
	}
}

// TestSearchWithoutFixes checks that each replacement still matches the source. With KEYFERRY_FIXES (`make search-fixes`), it also
// compiles the package with it, and requires TestSearchDeep to fail by that route.
func TestSearchWithoutFixes(t *testing.T) {
	for _, k := range knownRoutes {
		t.Run(k.name, func(t *testing.T) {
			overlay := k.overlay(t)
			if os.Getenv("KEYFERRY_FIXES") == "" {
				return
			}
			deep := exec.Command("go", "test", "-overlay", overlay, "-vet=off", "-count=1", "-run", "^TestSearchDeep$/^"+regexp.QuoteMeta(k.scenario)+"$", ".")
			deep.Env = append(os.Environ(), "KEYFERRY_SEARCH=1")
			out, err := deep.CombinedOutput()
			steps := `(\n\s+\d+\. .*)*`
			found := regexp.MustCompile(regexp.QuoteMeta(promiseOf(k.gain).words) + ":" + steps + `\n\s+\d+\. \w+: ` + k.through + " .*" + steps).Find(out)
			if err == nil || found == nil {
				t.Fatalf("without its fix, the search does not find this route (%v):\n%s", err, out)
			}
			t.Logf("found among %s: the coalition %s", regexp.MustCompile(`\d+ states`).Find(out), found)
		})
	}
}

// overlay writes the changed source files, and returns the file that names them for `go test -overlay`.
func (k knownRoute) overlay(t *testing.T) string {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	dir := t.TempDir()
	files := map[string]string{}
	for _, r := range k.without {
		original, err := filepath.Abs(r.file)
		must(err)
		source, err := os.ReadFile(cmp.Or(files[original], original))
		must(err)
		if n := strings.Count(string(source), r.old); n != 1 {
			t.Fatalf("%s has %q %d times, not once: update the replacement that switches this fix off", r.file, r.old, n)
		}
		files[original] = filepath.Join(dir, strings.ReplaceAll(r.file, "/", "-"))
		must(os.WriteFile(files[original], []byte(strings.Replace(string(source), r.old, r.new, 1)), 0o600))
	}

	list, err := json.Marshal(struct{ Replace map[string]string }{files})
	must(err)
	must(os.WriteFile(filepath.Join(dir, "overlay.json"), list, 0o600))
	return filepath.Join(dir, "overlay.json")
}

// Only runs with more effort have found these routes. Each is open at protocol 3, and must be closed now.
func TestSearchLongRoutes(t *testing.T) {
	for name, c := range map[string]struct {
		gain gains
		by   route
	}{
		"generated,seat.level,admin": {onLowerLevel, route{
			{"admin", "remove", "ca on node2"},
			{"admin", "create", "ca on node2, generated"},
			{"admin", "set mode", "ca on node1 to manual"},
			{"admin", "take over", "token ca-1 as ca on node3, generated"},
		}},
		"known,none,crypto": {opensUnattended, route{
			{"crypto", "remove", "ca on all nodes"},
			{"crypto", "take over", "token ca-1 as spare on node1, manual"},
			{"crypto", "take over", "token ca-2 as spare on node2, generated"},
		}},
		"manual,sync.build,admin": {onAnotherNode, route{
			{"admin", "set level", "ca on node1 to 0"},
			{"admin", "take over", "token theirs as ca on node3, manual"},
			{"admin", "import certificate", "for other in ca on node1"},
			{"admin", "import certificate", "for other in ca on node2"},
			{"admin", "restore", "the other key root to ca on node3"},
		}},
		"bare,slot.set-mode,admin": {knowsMasterCode, route{
			{"admin", "end escrow", "of the root key"},
			{"admin", "allow everything", "in test"},
			{"admin", "replace master", "in test on node1"},
			{"admin", "take into escrow", "from ca on node1"},
		}},
	} {
		for _, protocol := range []int{3, model.Protocol} {
			if open := newSearch(t, scenarioNamed(t, name, protocol)).replay(c.by).gains()&c.gain != 0; open != (protocol == 3) {
				t.Errorf("in %s at protocol %d, this route is open: %v%v", name, protocol, open, c.by)
			}
		}
	}
}
