package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// promptly is shorter than the time for which an imported package counts as still on its way.
const promptly = 25 * time.Second

// An entry is a key pair with its certificates, as it should be on every token.
type entry struct {
	key       hsm.Key
	id, label string
	certs     [][]byte
}

// newEntry creates a certified key pair on node1.
func (p *programs) newEntry(id string) *entry {
	p.t.Helper()
	e := &entry{id: id, label: id}
	p.others[0].Make([]byte(id), id, 1)
	nodetest.Eventually(p.t, "node1 lists the key", func() bool {
		o, _ := p.members[0].Sync.Here(p.t.Context(), "demo")
		for _, k := range o.Keys {
			if string(k.ID) == id {
				e.key = k
			}
		}
		return len(e.key.Public) > 0
	})

	p.addCertificate(0, e)
	return e
}

func (p *programs) addCertificate(on int, e *entry) {
	der := p.issue(e.key)
	e.certs = append(e.certs, der)
	p.others[on].Create(p.certificate(e.id, e.label, der))
}

func (p *programs) removeCertificates(on int, e *entry) {
	for _, der := range e.certs {
		p.others[on].Remove(hsmtest.Object{pkcs11.CKA_VALUE: string(der)})
	}
	e.certs = nil
}

func (p *programs) relabel(on int, e *entry, label string) {
	e.label = label
	p.others[on].Relabel([]byte(e.id), label)
}

// report returns once the cluster knows what is on the token of a node.
func (p *programs) report(on int) {
	p.t.Helper()
	if err := p.members[on].Keys.Look(p.t.Context(), "demo"); err != nil {
		p.t.Fatal(err)
	}
	p.catchUp(on)
}

// catchUp waits until all nodes know what one of them knows.
func (p *programs) catchUp(with int) {
	p.t.Helper()
	index := p.members[with].State().Index
	for _, m := range p.members {
		nodetest.Eventually(p.t, m.Name()+" has the current state", func() bool { return m.State().Index >= index })
	}
}

func (p *programs) synchronize(mode string, nodes ...string) {
	travellers(p.t, p.members[0], "demo", model.SyncPolicy{Mode: mode, Nodes: nodes})
	p.catchUp(0)
}

func objectLine(class, id, label, value string) string {
	return fmt.Sprintf("class %d, ID %q, label %q, value %.4x", class[0], id, label, sha256.Sum256([]byte(value)))
}

// begin leaves the objects that are on the tokens now out of all later comparisons, so that tests can share a cluster.
func (p *programs) begin() {
	p.earlier = map[string]bool{"authority": true}
	for _, other := range p.others {
		for _, o := range other.Objects() {
			p.earlier[o[pkcs11.CKA_ID]] = true
		}
	}
}

// scene runs one of several tests that share a cluster. Each starts in automatic mode.
func (p *programs) scene(name string, play func()) {
	p.t.Helper()
	p.t.Log(name)
	p.synchronize(model.Automatic)
	p.begin()
	play()
}

// lines describes the objects on a token, except for the authority, the node's own and those of earlier tests.
func (p *programs) lines(on int) (list []string) {
	for _, o := range p.others[on].Objects() {
		if id := o[pkcs11.CKA_ID]; id != "authority" && !p.earlier[id] && !strings.HasPrefix(id, "keyferry") && o[pkcs11.CKA_CLASS] != "" {
			list = append(list, objectLine(o[pkcs11.CKA_CLASS], id, o[pkcs11.CKA_LABEL], o[pkcs11.CKA_VALUE]))
		}
	}
	slices.Sort(list)
	return list
}

// quiet reports whether no node has anything to send or import.
func (p *programs) quiet() bool {
	for _, m := range p.members {
		s := m.State()
		for _, pkg := range s.Packages {
			if pkg.Auto && len(pkg.Receipts)+len(pkg.Refusals) < len(pkg.Receivers) {
				return false
			}
		}
		if len(coverage.Ways(s, "demo", s.Slots["demo"].Sync, time.Now())) > 0 {
			return false
		}
	}
	return true
}

// lines describes the objects of the entry.
func (e *entry) lines() []string {
	list := []string{objectLine(hsmtest.Number(pkcs11.CKO_PRIVATE_KEY), e.id, e.label, ""), objectLine(hsmtest.Number(pkcs11.CKO_PUBLIC_KEY), e.id, e.label, "")}
	for _, der := range e.certs {
		list = append(list, objectLine(hsmtest.Number(pkcs11.CKO_CERTIFICATE), e.id, e.label, string(der)))
	}
	return list
}

// expect waits until every token holds exactly these entries. Equal tokens are not enough: a change may have been undone on all.
func (p *programs) expect(entries ...*entry) {
	p.t.Helper()
	var want []string
	for _, e := range entries {
		want = append(want, e.lines()...)
	}
	slices.Sort(want)
	p.awaitTokens(func(int) []string { return want })
}

// awaitTokens waits until each token holds exactly what is wanted there, and nothing is sent.
func (p *programs) awaitTokens(want func(on int) []string) {
	p.t.Helper()
	if await.Within(promptly, func() bool {
		same := p.quiet()
		for on := range p.members {
			same = same && slices.Equal(p.lines(on), want(on))
		}
		return same && p.quiet()
	}) {
		return
	}

	for on, m := range p.members {
		p.t.Logf("%s has:\n%s\nand should have:\n%s", m.Name(), strings.Join(p.lines(on), "\n"), strings.Join(want(on), "\n"))
	}
	logSlot(p.t, p.members[0], "demo")
	p.t.Fatalf("the tokens are not as they should be after %v", promptly)
}

// logSlot logs what the cluster knows of the keys of a slot.
func logSlot(t *testing.T, m *Member, slot string) {
	t.Helper()
	s := m.State()
	for node, inv := range s.Keys[slot] {
		t.Logf("%s reports %+v", node, inv.List().Map())
	}
	t.Logf("still to be copied: %+v", coverage.Ways(s, slot, s.Slots[slot].Sync, time.Now()))
}

// carry creates a package on one node and imports it on another, as a person does.
func (p *programs) carry(from, to int, build func(context.Context, callers.Caller, string, []string, ...string) (*acts.Job, error)) {
	p.t.Helper()
	t := p.t
	a := p.members[from]
	b := p.members[to]

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	job, err := build(t.Context(), console, "demo", []string{b.Name()})
	built, err := finish(t, a, job, err)
	must(err)
	p.catchUp(from)
	s, err := a.Sync.Get(built.Result)
	must(err)
	p.bring(to, bytesOf(t, a, s))
}

// bring imports the file of a package on a node.
func (p *programs) bring(to int, file []byte) {
	p.t.Helper()
	m := p.members[to]
	s, err := m.Sync.Stage(p.t.Context(), console.Actor, bytes.NewReader(file))
	if err == nil {
		job, refused := m.Sync.Import(p.t.Context(), console, s.SHA256)
		_, err = finish(p.t, m, job, refused)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

// awaitLike waits until the token of a node holds the same as that of another, and the cluster knows it.
func (p *programs) awaitLike(on, other int) {
	p.t.Helper()
	await.Until(p.t, promptly, p.members[on].Name()+" follows", func() bool { return slices.Equal(p.lines(on), p.lines(other)) })
	p.report(on)
}
