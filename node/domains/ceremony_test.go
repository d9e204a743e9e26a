package domains

import (
	"bytes"
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// newWorldWithTokens is newWorld with a SoftHSM for each node. People know the SO PINs.
func newWorldWithTokens(t *testing.T, nodes int) *world {
	w := newWorld(t, nodes)
	w.admin = hsmtest.NewToken(t, startSoftHSM(t), "admin")
	w.setCode(firstCode)

	for _, n := range w.nodes {
		n.module = startSoftHSM(t)
		n.useToken(hsmtest.NewToken(t, n.module, slot))
		t.Cleanup(func() { n.withdraw(slot) })
	}
	return w
}

func startSoftHSM(t *testing.T) *hsm.Module { return hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())) }

func (n *node) useToken(token *hsm.Token) {
	n.token = token
	n.world.editSeat(n.name, func(s *model.Seat) { s.Serial = token.Serial })
}

func soPIN() []byte { return []byte(hsmtest.OfficerCode) }

func (n *node) hold(q Request) {
	n.world.t.Helper()
	if err := n.try(q); err != nil {
		n.world.t.Fatalf("%s on %s: %v", q.Step, n.name, err)
	}
}

// checkInDomain fails unless the token has proved that it has the key of the slot's domain.
func (n *node) checkInDomain() {
	n.world.t.Helper()
	if s := n.world.current().Slots[slot]; s.Domain.ID == "" || s.OutsideDomain(n.name) {
		n.world.t.Errorf("%s is in the domain %q, and the slot has %q", n.name, s.Seats[n.name].Domain, s.Domain.ID)
	}
}

func TestMembersJoinANewDomainWithoutTheRecoveryCodeForALimitedTime(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 3)
	first := w.nodes["node1"]
	second := w.nodes["node2"]
	late := w.nodes["node3"]
	first.hold(Request{Step: Create, Officer: soPIN(), Confirm: true})
	first.checkInDomain()
	checkRefusal(t, first.try(Request{Step: Join}), "do this on node2 and node3")

	second.hold(Request{Step: Join, Officer: soPIN()})
	second.checkInDomain()

	w.beginCeremony("node2")
	if _, err := first.Give(t.Context(), "node2", TakeRequest{Slot: slot, Transport: must(parsed(firstCode).SharePoint())}); err == nil {
		t.Error("node2 has got the key a second time")
	}

	w.pass(OfferLife)
	checkRefusal(t, late.try(Request{Step: Join, Officer: soPIN()}), "enter the recovery code")
	late.hold(Request{Step: Join, Officer: soPIN(), Code: []byte(firstCode)})
	late.checkInDomain()
}

func TestWrongSOPINCreatesNoDomain(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 1)
	err := w.nodes["node1"].try(Request{Step: Create, Officer: []byte("not the SO PIN"), Confirm: true})
	if _, wrong := errors.AsType[WrongOfficer](err); !wrong || w.domain().ID != "" {
		t.Errorf("got %v and the domain %q, want a wrong SO PIN and none", err, w.domain().ID)
	}
}

func TestExistingKeysAreProtectedWhenTheTokenJoins(t *testing.T) {
	t.Parallel()
	n := newWorldWithTokens(t, 1).nodes["node1"]
	before := must(n.token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "ca", Usage: hsm.UseSign, Extractable: true}))
	n.hold(Request{Step: Create, Officer: soPIN(), Confirm: true})

	protected := 0
	for _, k := range must(n.token.Objects(t.Context(), 0, true)).Keys {
		if k.Class != hsm.PrivateKey {
			continue
		}
		if !k.Protected || !bytes.Equal(k.Public, before.Public) {
			t.Errorf("the token has the key %+v", k)
		}
		protected++
	}
	if protected != 1 {
		t.Errorf("the token has %d private keys, want 1", protected)
	}
}

func TestTokenNeverReturnsToAReplacedDomain(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 1)
	n := w.nodes["node1"]
	n.hold(Request{Step: Create, Officer: soPIN(), Confirm: true})
	replaced := w.domain()

	n.hold(Request{Step: Replace, Officer: soPIN(), Code: []byte(firstCode), Confirm: true})
	n.checkInDomain()
	if d := w.domain(); d.ID == replaced.ID || voucherOf(firstCode).Check(d.ID, d.Sealed.Lock, d.Sealed.Key, d.Sealed.Vouch) != nil {
		t.Errorf("got %+v, want a new domain that the recovery code confirms", d)
	}
	if err := n.token.In(replaced.ID).ProveDomain(t.Context()); !errors.Is(err, hsm.NoDomainKey) {
		t.Errorf("the replaced domain: got %v, want that its key is gone", err)
	}

	w.editSlot(func(s *model.Slot) { s.Domain = replaced })
	checkRefusal(t, n.try(Request{Step: Join, Officer: soPIN(), Code: []byte(firstCode)}), "the token has left this domain")
}

func TestNewRecoveryCodeOpensTheDomainOnlyAfterRelocking(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 2)
	first := w.nodes["node1"]
	second := w.nodes["node2"]
	first.hold(Request{Step: Create, Officer: soPIN(), Confirm: true})
	w.setCode(secondCode)
	checkRefusal(t, second.try(Request{Step: Join, Officer: soPIN(), Code: []byte(secondCode)}), "relock it first")

	first.hold(Request{Step: Relock, Code: []byte(secondCode), Previous: []byte(firstCode)})
	second.hold(Request{Step: Join, Officer: soPIN(), Code: []byte(secondCode)})
	second.checkInDomain()
}

// Nobody knows the SO PIN of this token, so the last step succeeds only if the spare code has opened that too.
func TestSpareCodeReplacesALostRecoveryCode(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 1)
	n := w.nodes["node1"]
	n.createTokenForDomain()
	n.hold(Request{Step: Create, Code: []byte(firstCode), Confirm: true})

	spare := n.showSpare()
	if w.domain().HasSpare() {
		t.Error("the spare code was recorded before it was typed back")
	}
	n.hold(Request{Step: AddSpare, Code: []byte(firstCode), Spare: bytes.Clone(spare)})

	w.setCode(secondCode)
	n.hold(Request{Step: Relock, Code: []byte(secondCode), Spare: spare})
	n.hold(Request{Step: Replace, Code: []byte(secondCode), Confirm: true})
	n.checkInDomain()
	if confirmedSpare(w.domain(), voucherOf(secondCode)) == nil {
		t.Error("the new domain has no spare code that the new recovery code confirms")
	}

	n.hold(Request{Step: RemoveSpare, Code: []byte(secondCode), Confirm: true})
	if w.domain().HasSpare() {
		t.Error("the spare code was not removed")
	}
}

// createTokenForDomain gives the node a token whose SO PIN only the backup key opens.
func (n *node) createTokenForDomain() {
	t := n.world.t
	t.Helper()
	pin, sealed, err := n.NewOfficer(t.Context(), slot, 0)
	if err != nil {
		t.Fatal(err)
	}

	sealed.Serial = must(n.module.InitToken(t.Context(), "for a domain", pin, []byte(hsmtest.Code))).Serial
	n.useToken(n.module.Token(sealed.Serial))
	n.world.editSlot(func(s *model.Slot) { s.Officers = statetest.Set(s.Officers, n.name, sealed) })
	if err := n.token.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
		t.Fatal(err)
	}
}
