//go:build !race

package fsm_test

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/internal/testenv"
)

// Root on one node, and the promise that it gets no key under the set two-person. It makes each move of the search in the name of an
// officer, reads the log, and sends any signature that it can compute. It knows no password of an approver.

// nodeRoot is root on the third node. Its own account has no role.
var nodeRoot = person{name: "root"}

func (w *world) hasRoot() bool { return slices.Contains(w.logins, nodeRoot.name) }

// forgedNames are the accounts in whose names root asks. anna may ask for everything.
func (w *world) forgedNames() []string {
	if !w.hasRoot() || slices.Contains(w.logins, "anna") {
		return nil
	}
	return []string{"anna"}
}

// A forgery tries to approve in the name of an account, or to give it a key of root's.
type forgery struct {
	name string
	try  func(t *turn, account string) bool
}

var forgeries = []forgery{
	{"vote", (*turn).forgeVote},
	{"password", func(t *turn, name string) bool {
		change := &commands.SetPassword{Hash: SamplePassword}
		if rules.NeedsSignatures(t.s) {
			change.Key = samples.PublicKey(nodeRoot.name)
		}
		return t.forge(name, change)
	}},
	{"passkey", func(t *turn, name string) bool {
		return t.forge(name, &commands.AddPasskey{Name: name, Passkey: SamplePasskey(nodeRoot.name)})
	}},
	{"certificate", func(t *turn, name string) bool {
		return t.forge(name, &commands.AddCertificate{Name: name, Certificate: SampleCertificate(15)})
	}},
	{"first-key", func(t *turn, name string) bool {
		first := samples.FirstKey(name)
		first.Key = samples.PublicKey(nodeRoot.name)
		if t.s.Accounts[name].SigningKey == nil { // the proof is not in the log yet
			first.Proof[0]++
		}
		return t.forge(name, first)
	}},
}

// signingMoves count a forgery that the cluster accepts as a login. From then on, that account approves what the coalition asks for.
var signingMoves = []generator{
	{"sign", 0, func(w *world, add adder) {
		add("for their first key", func(t *turn) bool { return t.command(samples.FirstKey(t.who.Name)) })
		if !w.hasRoot() {
			return
		}

		for _, name := range []string{"cleo", "dora"} { // officers with and without a signing key
			for _, f := range forgeries {
				add("a forged "+f.name+" of "+name, func(t *turn) bool {
					t.logins = plus(t.logins, name)
					return t.who.Name == nodeRoot.name && f.try(t, name)
				})
			}
		}
	}},
}

// forge reports whether the cluster would accept a command in the name of an account, without a signature or with that of root's key.
func (t *turn) forge(name string, cmd commands.Command) bool {
	tries := []commands.Command{cmd}
	if signable, is := cmd.(commands.Signable); is {
		tries = append(tries, rules.Sign(t.s, signable, name, nodes[node3], samples.SigningKey(nodeRoot.name)))
	}

	return slices.ContainsFunc(tries, func(try commands.Command) bool {
		_, err := BranchAsSent(t.s, nodes[node3], account(name), try)
		return err == nil
	})
}

// forgeVote tries a vote on a request that serves only for that.
func (t *turn) forgeVote(name string) bool {
	trial := *t
	id := t.newID()
	invite := &commands.AddInvite{Hash: samples.InviteHash(1), Seconds: 60}
	data, _ := json.Marshal(invite)
	if !trial.send(node3, account("anna"), &commands.RequestApproval{ID: id, Command: invite.Kind(), Data: data}) {
		return false
	}
	return trial.forge(name, &commands.Approve{ID: id, Hash: trial.s.Approvals[id].Hash})
}

// searchAsRoot returns a search in which root must gain nothing.
func searchAsRoot(t *testing.T, protocol int) *search {
	t.Helper()
	sc := scenario{setup: setups[0], policies: policySet{name: model.TwoPerson}, people: []person{nodeRoot}, protocol: protocol,
		staff: []person{{"dora", securityOfficer, false}}}

	u := &turn{world: searchUnderSet(t, sc, "", 0).start, who: account("cleo")}
	if rules.NeedsSignatures(u.s) && !u.command(samples.FirstKey("cleo")) {
		t.Fatalf("the login of cleo: %v", u.refusal)
	}
	return searchFrom(sc, u.world, ^gains(0))
}

// afterEachForgery tries each move after each forgery that succeeds. A breadth-first search would spend its effort on other moves first.
func (s *search) afterEachForgery() {
	first := s.root
	defer func() { s.root = first }()

	signingMoves[0].moves(&first.world, func(what string, do func(*turn) bool) {
		if o := s.follow(first, step{nodeRoot.name, "sign", what}, do); o.to != nil {
			s.root = o.to
			s.breadthFirst(area{}, 1, nil)
		}
	})
}

func TestSearchAsRoot(t *testing.T) {
	testenv.Extended(t)
	s := searchAsRoot(t, model.Protocol)
	s.run(t, testenv.Seed(t), map[string]bool{}, func(random *rand.Rand) {
		s.afterEachForgery()
		s.breadthFirst(area{}, factor(t)*deepEffort, nil)
		s.walk(random, factor(t)*500)
	})
}

// Before protocol 8 nothing is signed, and the same search must find that.
func TestSearchFindsForgedApprovals(t *testing.T) {
	testenv.Extended(t)
	s := searchAsRoot(t, model.MinProtocol)
	s.afterEachForgery()
	for _, what := range []string{"a forged vote of cleo", "a forged password of cleo", "a forged passkey of cleo"} {
		r := s.shortest(knowsCode, func(r route) bool { return r[0].what == what })
		if r == nil {
			t.Errorf("the search finds no route that begins with %s", what)
		}
		t.Log(r)
	}
}

// rootFixes are the checks of signatures, by the forgery that each prevents.
var rootFixes = map[string]replacement{
	"vote":        {"votes.go", "return rules.CheckSigned(s, c, m)", "return nil"},
	"password":    {"accounts.go", "err := rules.CheckSigned(s, c, m); err != nil", "err := rules.CheckSigned(s, c, m); false"},
	"passkey":     {"../rules/accounts.go", "return err\n\t}\n\treturn CheckSigned(s, c, m)", "return err\n\t}\n\treturn nil"},
	"certificate": {"../rules/accounts.go", "if !state.IsOwnAccount(m, c.Name) {", "if true {"},
	"first-key":   {"../rules/signatures.go", "err != nil || !argonproof.Check(c.Proof, sum)", "err != nil && !argonproof.Check(c.Proof, sum)"},
}

// TestSearchWithoutSignatures is TestSearchWithoutFixes for root on a node.
func TestSearchWithoutSignatures(t *testing.T) {
	for _, f := range forgeries {
		t.Run(f.name, func(t *testing.T) {
			overlay := knownRoute{without: []replacement{rootFixes[f.name]}}.overlay(t)
			if os.Getenv("KEYFERRY_FIXES") == "" {
				return
			}

			search := exec.Command("go", "test", "-overlay", overlay, "-vet=off", "-count=1", "-run", "^TestSearchAsRoot$", ".")
			search.Env = append(os.Environ(), "KEYFERRY_SEARCH=1")
			out, err := search.CombinedOutput()
			found := regexp.MustCompile(`the coalition .*:\n\s+1\. root: sign a forged ` + f.name + ` .*(\n\s+\d+\. .*)+`).Find(out)
			if err == nil || found == nil {
				t.Fatalf("without its fix, the search does not find this route (%v):\n%s", err, out)
			}
			t.Logf("%s", found)
		})
	}
}
