//go:build !race

package fsm_test

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
)

// Moves on import keys, as in node/keys/importkeys. The coalition has a file with the root key for each of them. No token is active when
// it leaves its slot, so the import key stays on it.

// An importKey is the search's record of an import key on a token. The zero value means that there is none.
type importKey struct {
	there    bool
	recorded bool // the node has told the cluster that it opens the root key; otherwise it is from before the upgrade
	left     bool // its token has been in no slot
}

var importKeyMoves = []generator{
	{"import the key again", 0, func(w *world, add adder) {
		for _, p := range w.placesWith(root) {
			add("into "+p.String(), func(t *turn) bool { return t.importAgain(p) })
		}
	}},
	{"find import key", 0, func(w *world, add adder) {
		for _, p := range w.placesWith(root) {
			add("in "+p.String(), func(t *turn) bool {
				isNew := !t.tokens[p.token].importKey.there
				t.edit(p.token).importKey = importKey{there: true}
				return isNew
			})
		}
	}},
	{"end import", onTokens, func(w *world, add adder) {
		for _, p := range w.placesWithImportKeys() {
			add("in "+p.String(), func(t *turn) bool {
				return t.act(p.node, commands.BeginAct{Act: "key.end-import", Slot: p.slot, Permission: model.MayManageKeys}, func() {
					t.edit(p.token).importKey = importKey{}
				})
			})
		}
	}},
	{"create domain", onTokens | onCopies, func(w *world, add adder) {
		if len(w.placesWithImportKeys()) == 0 { // otherwise the search lets each token's code take its keys anyway
			return
		}
		for _, p := range w.places() {
			add("for "+p.String(), func(t *turn) bool { return t.createDomain(p) })
		}
	}},
}

func (w *world) placesWithImportKeys() []place {
	return slices.DeleteFunc(w.places(), func(p place) bool { return !w.tokens[p.token].importKey.there })
}

func (t token) listedImportKey() model.ListedImportKey {
	return model.ListedImportKey{ID: fmt.Sprintf("%x", sha256.Sum256([]byte(t.serial))), Expires: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}
}

// importAgain creates an import key, and lets it open a file with the root key, which the token has already.
func (t *turn) importAgain(p place) (recorded bool) {
	if t.tokens[p.token].importKey.there {
		return false
	}

	key := t.tokens[p.token].listedImportKey()
	t.act(p.node, commands.BeginAct{Act: "key.prepare-import", Slot: p.slot, Permission: model.MayManageKeys}, func() {
		recorded = t.send(p.node, daemon(p.node), &commands.RecordImportKey{Slot: p.slot, Key: key}) &&
			t.send(p.node, daemon(p.node), &commands.RecordImportKey{Slot: p.slot, Key: key, Opens: prints[root]})
	})
	t.edit(p.token).importKey = importKey{there: recorded, recorded: recorded}
	return recorded
}

func (t *turn) createDomain(p place) (created bool) {
	sealed := model.SealedDomain{Lock: t.s.Backup.KeyLock(), Key: make([]byte, model.WrappedForBackups), Code: t.s.Backup.Code.Digest()}
	if t.s.Slots[p.slot].Domain.ID != "" || len(sealed.Lock) == 0 {
		return false
	}

	set := &commands.SetDomain{Slot: p.slot, ID: strings.Repeat("d", commands.DomainIDLength), Sealed: sealed, By: t.who}
	t.act(p.node, commands.BeginAct{Act: "domain.create", Slot: p.slot, Permission: model.MayManageSlots, Domain: true}, func() {
		created = t.send(p.node, daemon(p.node), set)
	})
	return created
}

// settleImportKeys has the nodes report their import keys and destroy those that have ended, and judges those that are left.
func (t *turn) settleImportKeys() {
	if len(t.s.ImportKeys) == 0 && !slices.ContainsFunc(t.tokens, func(k token) bool { return k.importKey.there }) {
		return
	}

	for _, p := range t.places() {
		t.reportImportKeys(p)
		name := model.ImportKeyName(p.slot, t.tokens[p.token].listedImportKey().ID)
		if !t.s.ImportKeys[name].Ended.IsZero() {
			t.edit(p.token).importKey = importKey{}
			t.reportImportKeys(p)
		}
	}

	for i, token := range t.tokens {
		if token.importKey.there && !t.isSeated(token.serial) {
			t.edit(i).importKey.left = true
		}
	}

	for _, p := range t.placesWithImportKeys() {
		token := t.tokens[p.token]
		opensDomain := slices.ContainsFunc(t.placesWith(root), func(other place) bool {
			return t.s.Slots[other.slot].Domain.ID != "" && t.s.ListsKey(other.slot, prints[root]) && (token.importKey.recorded || other.slot == p.slot)
		})
		if t.s.Slots[p.slot].Seats[nodes[p.node]].Serial == token.serial && (token.importKey.left || opensDomain) {
			t.done |= keepsImportKey
		}
	}
}

func (t *turn) reportImportKeys(p place) {
	token := t.tokens[p.token]
	report := &commands.ReportImportKeys{Slot: p.slot, Serial: token.serial}
	if token.importKey.there {
		report.Keys = append(report.Keys, token.listedImportKey())
	}
	t.send(p.node, daemon(p.node), report)
}

func (w *world) isSeated(serial string) bool {
	for _, slot := range w.s.Slots {
		for _, seat := range slot.Seats {
			if seat.Serial == serial {
				return true
			}
		}
	}
	return false
}

// Other searches seldom begin with an import key, so this one does. Its coalition may do everything, and only this promise counts.
func TestSearchImportKeys(t *testing.T) {
	testenv.Extended(t)
	s := newSearch(t, scenario{setup: setups[0], people: suspects[:3], protocol: model.Protocol})
	at := s.start.placesWith(root)[0]
	for _, who := range s.start.logins {
		if imported, made := s.try(&s.start, who, func(t *turn) bool { return t.importAgain(at) }); made {
			s = searchFrom(s.scenario, imported.world, keepsImportKey)
		}
	}
	if len(s.start.placesWithImportKeys()) == 0 {
		t.Fatal("nobody of the coalition can create an import key")
	}

	s.run(t, testenv.Seed(t), map[string]bool{}, func(random *rand.Rand) {
		s.breadthFirst(areas[0], factor(t)*deepEffort, nil)
		s.walk(random, 500)
	})
}
