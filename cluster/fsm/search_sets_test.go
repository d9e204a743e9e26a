//go:build !race

package fsm_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/testenv"
)

// Moves on sets of policies, and the promise of the set two-person: nobody gives away the key, destroys it or weakens the set alone.

var setMoves = []generator{
	{"adopt or leave set", 0, func(w *world, add adder) {
		for _, set := range model.PolicySets() {
			for _, label := range []string{"", ca} {
				add("adopt "+set.Name+" "+label, sends(commands.AdoptSet(set, label)))

				leave := state.LeaveSet(set, w.s, label)
				if len(leave.Acts) == 0 {
					leave.Acts = set.Acts(label) // the cluster has to refuse that
				}
				add("leave "+set.Name+" "+label, sends(leave))
			}
		}
		add("one policy of "+ca, sends(&commands.RemovePolicy{Slot: ca, Act: "key.destroy"}))
	}},
}

// harms is what the coalition has done to the root key and to the policies that it had at first.
func (w *world) harms() (all gains) {
	for _, t := range w.tokens {
		if t.original && !t.keys[root].there() {
			all |= destroysKey
		}
		if t.original && !slices.ContainsFunc(t.seats[:], func(s seat) bool { return s.slot == ca && !s.left }) {
			all |= removesToken
		}
	}
	if !w.escrow.there() {
		all |= destroysKey
	}

	for _, p := range w.ruled {
		if now, _ := w.s.Policy(p.Slot, p.Act); now != p {
			all |= changesPolicy
		}
	}
	return all
}

// searchUnderSet returns a search in which the cluster, or a slot, has adopted the set two-person.
func searchUnderSet(t *testing.T, sc scenario, label string, forbidden gains) *search {
	t.Helper()
	if label != "" {
		sc.staff = officersOfCA
	}

	u := &turn{world: sc.start(t), who: founder}
	set := model.PolicySets()[0]
	if !u.command(commands.AdoptSet(set, label)) {
		t.Fatalf("adopting the set: %v", u.refusal)
	}
	u.ruled = slices.DeleteFunc(u.s.AllPolicies(), func(p model.Policy) bool { return !model.AsInSets(p, false) })
	return searchFrom(sc, u.world, forbidden)
}

func TestSearchUnderSet(t *testing.T) {
	testenv.Extended(t)
	seed := testenv.Seed(t)
	everything := ^gains(0)

	// Accounts belong to the cluster, and the client whose record the search switches belongs to another slot.
	inSlot := everything &^ (actsAsAnother | hasAPIToken | dropsRecord)
	insider := person{"insider", []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer, Slots: []string{ca}}}, true}

	for label, forbidden := range map[string]gains{"": everything, ca: inSlot} {
		for _, setup := range setups {
			for _, p := range append(slices.Clip(suspects), insider) {
				if p.name != "admin" && p.name != insider.name && setup != setups[0] && factor(t) == 1 {
					continue
				}

				sc := scenario{setup: setup, policies: policySet{name: strings.TrimSuffix(model.TwoPerson+"-"+label, "-")}, people: []person{p}, protocol: model.Protocol}
				t.Run(sc.String(), func(t *testing.T) {
					s := searchUnderSet(t, sc, label, forbidden&^sc.unguarded())
					s.run(t, seed, map[string]bool{}, func(random *rand.Rand) {
						s.breadthFirst(area{}, factor(t)*1200, nil)
						s.walk(random, factor(t)*500)
					})
				})
			}
		}
	}
}

// The same search must see each kind of harm where two officers act together. Otherwise its silence would prove nothing.
func TestSearchUnderSetFindsTwoPeople(t *testing.T) {
	testenv.Extended(t)
	sc := scenario{setup: setups[0], policies: policySet{name: model.TwoPerson}, people: suspects[:2], protocol: model.Protocol}
	wanted := []gains{destroysKey, removesToken, changesPolicy, knowsCode, hasRecoveryCode, actsAsAnother}
	s := searchUnderSet(t, sc, "", ^gains(0))
	s.breadthFirst(area{}, 1, nil)
	for _, gain := range wanted {
		if len(s.found[gain]) == 0 {
			t.Errorf("the search does not find that the coalition %s", promiseOf(gain).words)
		}
	}
}
