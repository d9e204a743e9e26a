package node

import (
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/reconcile/simulation"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/miekg/pkcs11"
)

// Histories of the model are replayed on real tokens, with RSA keys that have no public key object. After each step the tokens are
// like those of the model. KEYFERRY_SOAK says how many histories are tried, KEYFERRY_SEED repeats them.
//
//make:soak
func TestReplayedHistories(t *testing.T) {
	t.Parallel()
	seed, histories := soakSteps(t, 4)
	p := newPrograms(t, seed, newCluster(t, simulation.Nodes))
	for n := range histories {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		r := &replay{programs: p, world: simulation.New(simulation.Start{Holders: simulation.Nodes, Bare: true, Prompt: true}),
			pair: hsmtest.NewPair(t, key, err), prefix: fmt.Sprintf("history %d ", n), certs: map[string][]byte{}}
		p.begin()
		private, _ := r.pair.Halves(r.prefix+r.world.Token(0).ID, r.prefix+r.world.Token(0).Label)
		p.others[0].Create(private.With(pkcs11.CKA_SENSITIVE, true))
		r.await()
		p.synchronize(model.ByHand)
		for range 12 {
			r.take(r.world.Pick(p.r, simulation.Rename, simulation.ChangeID, simulation.Add, simulation.Renew, simulation.Remove, simulation.Copy,
				simulation.Offline, simulation.Online))
		}

		for node := range simulation.Nodes {
			r.take(simulation.Step{Node: node, Op: simulation.Online})
		}

		if err := r.world.Check(); err != nil {
			t.Fatal(err)
		}
		p.synchronize(model.Automatic)
		r.await()
	}

	for _, m := range p.members {
		if left, err := store.All[struct{}](m.node.store, store.Changes); err != nil || len(left) > 0 {
			t.Errorf("%s still has %d records of changes (error: %v)", m.Name(), len(left), err)
		}
	}
}

// A replay takes the steps of one history on real tokens. A node is offline while its slot is closed.
type replay struct {
	*programs
	world  *simulation.World
	pair   hsmtest.Pair
	prefix string            // of the names in the model
	certs  map[string][]byte // by their names there
}

func (r *replay) take(s simulation.Step) {
	was := r.world.Token(s.Node)
	t := r.t
	m := r.members[s.Node]
	t.Log(s)

	err := r.world.Take(s)
	switch {
	case err != nil:
	case s.Op == simulation.Offline:
		err = m.Slots.Deactivate(t.Context(), console, "demo")
	case s.Op == simulation.Online && !m.Slots.IsOpen("demo"):
		err = m.Slots.Activate(t.Context(), console, "demo", []byte(manualCode))
	case s.Op == simulation.Copy:
		r.copy(s.Node, s.Arg)
	default:
		r.change(s.Node, was, r.world.Token(s.Node))
	}
	if err != nil {
		t.Fatal(err)
	}

	if m.Slots.IsOpen("demo") {
		r.report(s.Node)
	}

	for on := range r.members {
		if !await.Within(promptly, func() bool { return slices.Equal(r.lines(on), r.want(on)) }) {
			logSlot(t, m, "demo")
			t.Fatalf("node%d has\n%s\nand in the model\n%s", on+1, strings.Join(r.lines(on), "\n"), strings.Join(r.want(on), "\n"))
		}
	}
}

// copy carries a package, unless it would only bring the issuer of the model, which these certificates do not have.
func (r *replay) copy(from, to int) {
	if !slices.Equal(r.lines(to), r.want(to)) {
		r.carry(from, to, r.members[from].Sync.BuildCertificates)
		r.report(to)
	}
}

// change does what a program has done in the model. The node sees it as one step.
func (r *replay) change(on int, was, is simulation.Token) {
	defer r.members[on].Keys.Pause("demo")()
	program := r.others[on]
	id := r.prefix + is.ID
	if is.ID != was.ID {
		program.SetID([]byte(r.prefix+was.ID), []byte(id))
	}
	if is.Label != was.Label {
		program.Relabel([]byte(id), r.prefix+is.Label)
	}

	for c := range was.Certs {
		if is.Certs[c] == "" {
			program.Remove(hsmtest.Object{pkcs11.CKA_VALUE: string(r.certs[c])})
		}
	}

	for c, label := range is.Certs {
		if was.Certs[c] == "" {
			r.certs[c] = r.issue(hsm.Key{Public: []byte(r.pair.DER)})
			program.Create(r.certificate(id, r.prefix+label, r.certs[c]))
		}
	}
}

func (r *replay) want(on int) []string {
	t := r.world.Token(on)
	list := []string{objectLine(hsmtest.Number(pkcs11.CKO_PRIVATE_KEY), r.prefix+t.ID, r.prefix+t.Label, "")}
	for c, label := range t.Certs {
		if taken, aside := strings.CutPrefix(label, reconcile.Aside); aside {
			label = taken + " (earlier)"
		}
		list = append(list, objectLine(hsmtest.Number(pkcs11.CKO_CERTIFICATE), r.prefix+t.ID, r.prefix+label, string(r.certs[c])))
	}
	slices.Sort(list)
	return list
}

// await waits until the tokens are like those of the model, nothing is sent, and coverage says what follows from that.
func (r *replay) await() {
	r.t.Helper()
	r.awaitTokens(r.want)
	for on, m := range r.members {
		want := coverage.Present
		for other := range r.members {
			if len(r.world.Token(on).Certs) == 0 && len(r.world.Token(other).Certs) > 0 {
				want = coverage.Incomplete
			}
		}
		for _, label := range r.world.Token(on).Certs {
			if strings.HasPrefix(label, reconcile.Aside) {
				want = coverage.Incomplete
			}
		}
		waitFor(r.t, r.members[0], r.prefix+r.world.Token(0).Label, m.Name(), want)
	}
}
