package domains

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups/restore"
)

// Ways to prepare a world.
func noDomain(*world)          {}
func firstDomain(w *world)     { w.recordDomain(domainA, "") }
func confirmedDomain(w *world) { w.recordDomain(domainA, firstCode) }

func domainWithSpare(w *world) {
	confirmedDomain(w)
	w.recordSpare(firstCode)
}

// thenNewCode replaces the recovery code after prepare.
func thenNewCode(prepare func(*world)) func(*world) {
	return func(w *world) {
		prepare(w)
		w.setCode(secondCode)
	}
}

// The nodes have no HSMs, so these refusals come before a token is touched.
func TestRequestsThatAreRefused(t *testing.T) {
	wrappingKey := func(w *world) {
		w.editSlot(func(s *model.Slot) { s.WrappingKeys = []model.WrappingKey{{ID: "1"}} })
	}
	noCode := func(w *world) { w.edit(func(s *state.State) { s.Backup = model.Backup{} }) }

	for _, c := range []struct {
		prepare func(*world)
		request Request
		want    string
	}{
		{noDomain, Request{Step: "destroy"}, `not "destroy"`},
		{noDomain, Request{Step: Create, Officer: soPIN()}, "that cannot be undone"},
		{noDomain, Request{Step: Create, Confirm: true}, "enter the SO PIN"},
		{noDomain, Request{Step: Create, Confirm: true, Mark: true}, "enter the recovery code"},
		{noDomain, Request{Step: Create, Confirm: true, Mark: true, Officer: soPIN()}, "either give the SO PIN, or mark the key"},
		{noDomain, Request{Step: Join}, "has no key domain"},
		{noCode, Request{Step: Create, Confirm: true, Officer: soPIN()}, "the cluster has none yet"},
		{wrappingKey, Request{Step: Create, Confirm: true, Officer: soPIN()}, "has a wrapping key"},
		{firstDomain, Request{Step: Create, Confirm: true, Officer: soPIN()}, "already has a key domain"},
		{firstDomain, Request{Step: Replace, Officer: soPIN()}, "would get no keys until each has joined"},
		{firstDomain, Request{Step: Replace, Confirm: true, Officer: soPIN()}, "enter the recovery code"},
		{firstDomain, Request{Step: Relock}, "already opens the key domain"},
		{firstDomain, Request{Step: Relock, Mark: true}, "no key to mark"},
		{firstDomain, Request{Step: RemoveSpare, Confirm: true}, "has no spare code"},
		{thenNewCode(firstDomain), Request{Step: Relock, Spare: []byte(spareCode)}, "has no spare code"},
		{thenNewCode(firstDomain), Request{Step: AddSpare}, "relock it first"},
		{domainWithSpare, Request{Step: RemoveSpare}, "cannot reach a new backup or token"},
		{domainWithSpare, Request{Step: Relock, Spare: []byte(spareCode)}, "needs no relocking yet"},
		{domainWithSpare, Request{Step: Join, Spare: []byte(spareCode)}, "the spare code only relocks"},
		{thenNewCode(domainWithSpare), Request{Step: Relock, Spare: []byte(spareCode), Previous: []byte(firstCode)}, "enter one of the two"},
	} {
		t.Run(c.request.Step+": "+c.want, func(t *testing.T) {
			w := newWorld(t, 1)
			c.prepare(w)
			checkRefusal(t, w.nodes["node1"].try(c.request), c.want)
		})
	}
}

// Root on the node can take the keys during a ceremony, so it needs whatever taking them needs.
func TestCeremonyNeedsTheRoleAndApprovals(t *testing.T) {
	w := newWorld(t, 1)
	n := w.nodes["node1"]
	w.edit(func(s *state.State) {
		s.Accounts = map[string]model.Account{"sam": {Name: "sam", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}
		s.Policies = map[string]model.Policy{"slot.create": {Act: "slot.create", Needs: 1, Role: model.SecurityOfficer}}
	})

	for actor, want := range map[model.Actor]error{{Kind: model.ByAccount, Name: "sam"}: model.Denied, console: model.NeedsApproval} {
		if _, err := n.Run(t.Context(), callers.Unreviewed(actor), slot, Request{Step: Create, Officer: soPIN(), Confirm: true}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", actor.Name, err, want)
		}
	}

	confirmedDomain(w)
	if code, err := n.NewSpare(t.Context(), callers.Unreviewed(console), slot); code != nil || !errors.Is(err, model.NeedsApproval) {
		t.Errorf("a new spare code: got %v, want that it is approved before it is shown", err)
	}
}

func TestSecretsOfARequestAreCleared(t *testing.T) {
	q := Request{Step: Relock, Officer: soPIN(), Code: []byte(secondCode), Previous: []byte(firstCode), Spare: []byte(spareCode)}
	checkRefusal(t, newWorld(t, 1).nodes["node1"].try(q), "has no key domain")

	left := slices.Concat(q.Officer, q.Code, q.Previous, q.Spare)
	if !bytes.Equal(left, make([]byte, len(left))) {
		t.Errorf("the request still has %q", left)
	}
}

func TestWhichRecoveryCodesOpenADomain(t *testing.T) {
	forgedDomain := func(w *world) { w.recordDomain(domainA, spareCode) }
	swappedKey := func(w *world) {
		confirmedDomain(w)
		w.editSlot(func(s *model.Slot) { s.Domain.Sealed.Key = []byte("a known key") })
	}

	for _, c := range []struct {
		name           string
		prepare        func(*world)
		node           string
		step           string
		code, previous string
		want           string
	}{
		{"the current code", confirmedDomain, "node2", Join, firstCode, "", ""},
		{"another code", confirmedDomain, "node2", Join, secondCode, "", "not the current recovery code"},
		{"a domain that another code confirms", forgedDomain, "node2", Join, firstCode, "", "may have forged it"},
		{"a domain with another wrapped key", swappedKey, "node2", Join, firstCode, "", "may have forged it"},
		{"a forged domain is replaced", forgedDomain, "node1", Replace, firstCode, "", ""},

		{"both codes relock", thenNewCode(confirmedDomain), "node1", Relock, secondCode, firstCode, ""},
		{"only the new code", thenNewCode(confirmedDomain), "node1", Relock, secondCode, "", "the previous recovery code is needed too"},
		{"only the previous code", thenNewCode(confirmedDomain), "node1", Relock, firstCode, firstCode, "not the current recovery code"},
		{"a wrong previous code", thenNewCode(confirmedDomain), "node1", Relock, secondCode, spareCode, "not the previous recovery code"},
		{"a forged domain is not relocked", thenNewCode(forgedDomain), "node1", Relock, secondCode, firstCode, "may have forged it"},

		{"relocking for a backup key of another node", thenNewCode(confirmedDomain), "node2", Relock, secondCode, firstCode, "cannot verify"},
		{"replacing for a backup key of another node", firstDomain, "node2", Replace, firstCode, "", "cannot verify"},
		{"replacing for one that the code confirms", confirmedDomain, "node2", Replace, firstCode, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, 2)
			c.prepare(w)

			ceremony := w.nodes[c.node].ceremony()
			_, err := ceremony.codeOf(w.current(), Request{Step: c.step, Code: []byte(c.code), Previous: []byte(c.previous)})
			checkRefusal(t, err, c.want)
		})
	}
}

func TestWrongRecoveryCodeIsAudited(t *testing.T) {
	w := newWorld(t, 1)
	confirmedDomain(w)
	err := w.nodes["node1"].try(Request{Step: Replace, Confirm: true, Officer: soPIN(), Code: []byte(secondCode)})
	if _, wrong := errors.AsType[restore.WrongCode](err); !wrong || len(w.commands) != 1 {
		t.Fatalf("got %v and the commands %v, want a wrong code and one note", err, w.commands)
	}

	if note, _ := w.commands[0].(*commands.RecordNote); note == nil || note.Act != model.NoteWrongToOpen || note.Actor != console {
		t.Errorf("the audit log got %+v", w.commands[0])
	}
}
