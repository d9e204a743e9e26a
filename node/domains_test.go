package node

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/keys/domainkey"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

const vault = "vault"

// newDomain creates a slot with a domain, in which keys are copied automatically.
func newDomain(t *testing.T, members ...*Member) {
	t.Helper()
	for _, m := range members {
		nodetest.CatchUp(t, members[0], m)
		if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: vault, Mode: model.Generated, Sync: model.Automatic, Domain: true}); err != nil {
			t.Fatal(err)
		}
	}
}

func ceremony(t *testing.T, m *Member, step, code string, more ...func(*domains.Request)) (domains.View, error) {
	q := domains.Request{Step: step, Code: []byte(code), Confirm: true}
	for _, f := range more {
		f(&q)
	}
	return m.Domains.Run(t.Context(), console, vault, q)
}

func hold(t *testing.T, m *Member, step, code string, more ...func(*domains.Request)) domains.View {
	t.Helper()
	v, err := ceremony(t, m, step, code, more...)
	if err != nil {
		t.Fatalf("%s on %s: %v", step, m.Name(), err)
	}
	return v
}

func withOfficer(pin string) func(*domains.Request) {
	return func(q *domains.Request) { q.Officer = []byte(pin) }
}

func tokenIn(t *testing.T, m *Member, slot string) *hsm.Token {
	t.Helper()
	token, err := m.Slots.Token(slot)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func listed(t *testing.T, token *hsm.Token, label string) hsm.Key {
	t.Helper()
	keys := objectsOf(t, token).Keys
	i := slices.IndexFunc(keys, func(k hsm.Key) bool { return k.Label == label })
	if i < 0 {
		t.Fatalf("the token has no key %q", label)
	}
	return keys[i]
}

// steals reports whether the code of a slot gets a key to sign on another HSM: under a key of its own, or as the node wraps it.
func steals(t *testing.T, m *Member, slot, label string) bool {
	t.Helper()
	own := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "thief")
	token := tokenIn(t, m, slot)
	return slices.ContainsFunc([]*hsm.Token{token.In(""), token}, func(from *hsm.Token) bool {
		key := listed(t, from, label)
		relay, err := own.Relay(t.Context(), hsm.Scheme)
		if err != nil {
			t.Fatal(err)
		}
		defer relay.Close()

		exp, err := from.Export(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer exp.Close()

		wrapped, err := exp.Wrap(t.Context(), []hsm.Ref{key.Ref})
		at := domainkey.For("", relay.Public)
		packageKey, other := domainkey.Wrap(t.Context(), exp, at)
		if err := errors.Join(err, other); err != nil {
			t.Fatal(err)
		}

		opened, err := relay.UnwrapForRewrap(t.Context(), domainkey.Envelope(at, packageKey))
		if err != nil {
			t.Fatal(err)
		}
		defer opened.Close()
		tried, err := opened.Try(t.Context(), make([]byte, 32), []hsm.Incoming{{Key: key, Blob: wrapped[0].Blob}})
		return err == nil && tried[0].Err == nil
	})
}

// awaitProtected waits until a key is on each of the nodes, and the first says that it is protected.
func awaitProtected(t *testing.T, key hsm.Key, members ...*Member) (p *coverage.Protection) {
	t.Helper()
	for _, m := range members {
		waitFor(t, members[0], key.Label, m.Name(), coverage.Present)
	}
	nodetest.Eventually(t, key.Label+" is protected", func() bool {
		p = coverage.ProtectionOf(members[0].State(), vault, keyforms.Fingerprint(key))
		return p != nil && p.Protected
	})
	return p
}

func restoreFrom(t *testing.T, m *Member, file []byte, code string, keys ...string) {
	t.Helper()
	opened, err := m.Restores.Open(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), nil, vault)
	if err == nil {
		_, err = restoreKeys(t, m, restore.Choice{ID: opened.ID, Keys: keys, Destroyed: true})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestDomainOutlivesItsNodes: three nodes, a fourth that joins later, and then the loss of all.
func TestDomainOutlivesItsNodes(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	a := members[0]
	if err := a.Slots.Create(t.Context(), console, slots.NewSlot{Label: vault, Mode: model.Generated, Domain: true}); !acts.IsRefusal(err) {
		t.Fatalf("without a recovery code: %v", err)
	}

	_, code := saved(t, a)
	newDomain(t, members...)
	newSlot(t, members[:1], "plain", model.Generated)
	ca := newKey(t, a, vault, ecKey("ca"))
	newKey(t, a, "plain", ecKey("ordinary"))
	if p := awaitProtected(t, ca, members...); !p.Born {
		t.Errorf("a key that the node has created: %+v", p)
	}
	if !steals(t, a, "plain", "ordinary") || steals(t, a, vault, "ca") || steals(t, members[2], vault, "ca") {
		t.Fatal("the code must take the key of an ordinary slot, and not that of a domain")
	}

	n := open(t, testConfig(t, t.TempDir(), "node4"))
	inv, err := a.Invite(t.Context(), console, n.Name(), time.Hour)
	if err == nil {
		_, err = n.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code)
	}

	late, other := n.Member()
	if err := errors.Join(err, other); err != nil {
		t.Fatal(err)
	}

	nodetest.CatchUp(t, a, late)
	newDomain(t, late)
	if _, err := tokenIn(t, late, vault).Generate(t.Context(), ecKey("early")); !errors.Is(err, hsm.NoDomainKey) ||
		!late.State().Slots[vault].OutsideDomain("node4") {
		t.Fatalf("a later node is in the domain without the recovery code: %v", err)
	}

	for _, wrong := range []string{"", code[:9], "0000" + code[4:]} {
		if _, err := ceremony(t, late, domains.Join, wrong); !acts.IsRefusal(err) {
			t.Errorf("joining with the code %q: %v", wrong, err)
		}
	}

	hold(t, late, domains.Join, code)
	members = append(members, late)
	awaitProtected(t, ca, members...)
	file := downloaded(t, late)
	if job, err := drill(t, members[1], file, code); err != nil || job.State != acts.JobDone {
		t.Errorf("the drill: %+v, %v", job, err)
	}

	for _, m := range members {
		m.node.Close()
	}

	n = open(t, testConfig(t, t.TempDir(), "node7"))
	if _, err = n.Entrance().Backup().Take(bytes.NewReader(file)); err == nil {
		err = n.Restore(t.Context(), console.Actor, []byte(code), anna)
	}

	m, other := n.Member()
	if err := errors.Join(err, other); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
	newDomain(t, m)
	hold(t, m, domains.Join, code)
	restoreFrom(t, m, file, code)
	awaitProtected(t, ca, m)
	signWith(t, m, vault, ca)
	if steals(t, m, vault, "ca") {
		t.Error("the restored key is not protected")
	}
}

// TestDomainOfAnExistingSlot also replaces the recovery code and the domain, and loses the domain key.
func TestDomainOfAnExistingSlot(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	code := recoveryCode(t, a)
	ownTokens(t, a, b)
	earlier := newKey(t, a, vault, ecKey("earlier"))
	pin := withOfficer(hsmtest.OfficerCode)
	waitFor(t, a, "earlier", "node2", coverage.Present)

	for _, wrong := range []string{"", manualCode} {
		if _, err := ceremony(t, a, domains.Create, "", withOfficer(wrong)); !acts.IsRefusal(err) {
			t.Errorf("the SO PIN %q: %v", wrong, err)
		}
	}

	first := hold(t, a, domains.Create, "", pin)
	if p := coverage.ProtectionOf(a.State(), vault, keyforms.Fingerprint(earlier)); p.Protected || !slices.Equal(p.Exposed, []string{"node2"}) {
		t.Errorf("while a token is outside: %+v", p)
	}

	nodetest.CatchUp(t, a, b)
	if until := first.Domain.Created.Add(domains.OfferLife); !strings.Contains(first.Offer, until.UTC().Format("15:04")) ||
		a.State().DomainOfferWords(vault, until) != "" {
		t.Errorf("the time for joining: %q", first.Offer)
	}
	if v := hold(t, b, domains.Join, "", pin); v.Offer != "" {
		t.Errorf("after all have joined: %q", v.Offer)
	}

	foreign, err := tokenIn(t, b, vault).In("").
		Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{7}, Label: "foreign", Usage: hsm.UseSign, Extractable: true})
	if err != nil {
		t.Fatal(err)
	}

	for _, k := range []hsm.Key{earlier, foreign} {
		if p := awaitProtected(t, k, a, b); p.Born || !strings.Contains(p.Words(), "could have been copied") || steals(t, b, vault, k.Label) {
			t.Errorf("%s: %+v", k.Label, p)
		}
	}

	if !slices.ContainsFunc(a.State().Audit, func(e model.Entry) bool { return e.Act == "key.protect" && e.Node == "node2" }) {
		t.Error("the audit log does not say that node2 has protected keys")
	}

	secret := newKey(t, a, vault, hsm.KeySpec{Type: "AES", Bits: 256, ID: []byte{8}, Label: "secret", Extractable: true})
	waitFor(t, a, "secret", "node2", coverage.Present)
	if p := coverage.ProtectionOf(a.State(), vault, keyforms.Fingerprint(secret)); p.Protected || !p.Secret {
		t.Errorf("a secret key: %+v", p)
	}
	old := downloaded(t, a)

	shown, err := a.Backups.NewCode(console.Actor, true)
	next := string(shown)
	if err := errors.Join(err, a.Backups.ConfirmCode(t.Context(), console, shown)); err != nil {
		t.Fatal(err)
	}
	if k := catalog.OfKey(a.State(), vault, keyforms.Fingerprint(earlier)); k.Cause != catalog.NoDomain {
		t.Errorf("after the recovery code was replaced: %+v", k)
	}
	if _, err := ceremony(t, a, domains.Relock, next); !acts.IsRefusal(err) {
		t.Errorf("without the previous code: %v", err)
	}

	for _, wrong := range []string{next, code[:9]} {
		_, err := ceremony(t, a, domains.Relock, next, func(q *domains.Request) { q.Previous = []byte(wrong) })
		if _, is := errors.AsType[domains.WrongPrevious](err); !is || !acts.IsRefusal(err) {
			t.Errorf("a wrong previous code: %v", err)
		}
	}

	previous := func(q *domains.Request) { q.Previous = []byte(code) }
	nodetest.CatchUp(t, a, b)
	if _, err := ceremony(t, b, domains.Relock, next, previous); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "cannot verify") {
		t.Errorf("for a backup key that another node has recorded: %v", err)
	}
	hold(t, a, domains.Relock, next, previous)

	token := tokenIn(t, b, vault)
	if err := token.Destroy(t.Context(), listed(t, token, hsm.DomainKey).Ref); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the loss of the domain key is known", func() bool { return b.State().Slots[vault].OutsideDomain("node2") })
	hold(t, b, domains.Join, next, pin)

	removeKey(t, a, vault, keyforms.Fingerprint(earlier))
	if second := hold(t, a, domains.Replace, next, pin); second.Check == first.Check {
		t.Error("the domain is the same")
	}
	nodetest.CatchUp(t, a, b)
	hold(t, b, domains.Join, next, pin)
	restoreFrom(t, a, old, code, "earlier")
	awaitProtected(t, earlier, a, b)
	awaitProtected(t, newKey(t, b, vault, ecKey("later")), a, b)
	if n := len(slices.DeleteFunc(objectsOf(t, token).Keys, func(k hsm.Key) bool { return !identity.IsOwn(k.ID) || k.Label != hsm.DomainKey })); n != 1 {
		t.Errorf("the token has %d domain keys", n)
	}
}

// TestDomainWithCards: cards open the domain and the SO PIN, and only the recovery code confirms a new domain.
func TestDomainWithCards(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	code := recoveryCode(t, a)
	newDomain(t, a, b)
	ca := newKey(t, a, vault, ecKey("ca"))
	awaitProtected(t, ca, a, b)
	cards := requireCards(t, a)
	hold(t, a, domains.Relock, code)

	withCards := func(m *Member, step string) {
		t.Helper()
		nodetest.CatchUp(t, a, m)
		waits := hold(t, m, step, code).Cards
		for _, card := range cards {
			if _, err := m.Restores.GiveCard(t.Context(), console, waits.ID, cardAnswers(t, waits.Cards.Text, card)); err != nil {
				t.Fatal(err)
			}
		}
	}

	first := a.State().Slots[vault].Domain
	withCards(a, domains.Replace)
	withCards(b, domains.Join)
	awaitProtected(t, newKey(t, a, vault, ecKey("later")), a, b)

	d := a.State().Slots[vault].Domain // root on node1 names another key, which it knows
	forged := &commands.SetDomain{Slot: vault, ID: "0123456789abcdef0123456789abcdef", Replaces: d.ID, Sealed: d.Sealed, By: console.Actor}
	if _, err := a.Cluster.Apply(t.Context(), forged, a.self()); !errors.Is(err, model.Denied) {
		t.Errorf("a domain without a ceremony: %v", err)
	}

	record := func(set *commands.SetDomain) error {
		begin := &commands.BeginAct{Act: "domain.replace", Object: "slot/" + vault, Slot: vault, Permission: model.MayManageSlots, Domain: true}
		return a.host.Acts.DoAs(t.Context(), console, begin, func() error { _, err := a.Cluster.Apply(t.Context(), set, a.self()); return err })
	}

	if err := record(forged); err != nil {
		t.Fatal(err)
	}

	nodetest.CatchUp(t, a, b)
	if _, err := ceremony(t, b, domains.Join, code); !errors.Is(err, domainkey.ErrNotVouched) {
		t.Errorf("joining a forged domain: %v", err)
	}

	again := &commands.SetDomain{Slot: vault, ID: first.ID, Replaces: forged.ID, Sealed: first.Sealed, By: console.Actor} // whose key was stolen
	if err := record(again); err != nil {
		t.Fatal(err)
	}

	nodetest.CatchUp(t, a, b)
	if _, err := ceremony(t, b, domains.Join, code); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "has left this domain") {
		t.Errorf("joining the earlier domain: %v", err)
	}
}
