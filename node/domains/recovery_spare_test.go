package domains

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

func spareCodeOf(code string) []byte { return must(parsed(code).Spare()).Text() }

// Nobody knows the SO PIN of this token, so the last step succeeds only if the spare code has opened that too.
func TestSpareOfTheRecoveryCodeRelocksADomain(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 1)
	w.setCodeWithSpare(firstCode)
	n := w.nodes["node1"]
	n.createTokenForDomain()
	n.hold(Request{Step: Create, Code: []byte(firstCode), Confirm: true})
	if v := ViewOf(w.current(), slot); !v.RecoverySpare || v.Risk != "" {
		t.Errorf("got %+v, want a domain that the spare code opens", v)
	}

	w.setCodeWithSpare(secondCode)
	checkRefusal(t, n.try(Request{Step: Relock, Code: []byte(secondCode), Spare: spareCodeOf(secondCode)}), "not the spare code")
	n.hold(Request{Step: Relock, Code: []byte(secondCode), Spare: spareCodeOf(firstCode)})
	n.hold(Request{Step: Replace, Code: []byte(secondCode), Confirm: true})
	n.checkInDomain()
}

func TestSpareOfTheRecoveryCodeRelocksNoUnknownDomain(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 1)
	w.setCodeWithSpare(firstCode)
	w.recordDomain(domainA, spareCode) // with a confirmation that the recovery code has not given
	w.setCodeWithSpare(secondCode)

	err := w.nodes["node1"].try(Request{Step: Relock, Code: []byte(secondCode), Previous: spareCodeOf(firstCode)})
	checkRefusal(t, err, "cannot verify the key domain")
}

func TestTokensGetADomainAfterTheRecoveryCodeWasReplaced(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 2)
	first := w.nodes["node1"]
	second := w.nodes["node2"]
	first.createTokenForDomain()
	second.createTokenForDomain()
	w.setCode(secondCode)

	if needs := must(first.View(w.current(), slot)).Needs[Create]; needs != (Needs{Code: true, Previous: true}) {
		t.Errorf("creating the domain needs %+v, want both recovery codes", needs)
	}
	err := first.try(Request{Step: Create, Code: []byte(secondCode), Previous: []byte(spareCode), Confirm: true})
	if _, wrong := errors.AsType[WrongPrevious](err); !wrong {
		t.Errorf("got %v, want a wrong previous code", err)
	}

	first.hold(Request{Step: Create, Code: []byte(secondCode), Previous: []byte(firstCode), Confirm: true})
	second.hold(Request{Step: Join, Code: []byte(secondCode)})
	first.checkInDomain()
	second.checkInDomain()
}

func TestOlderTokensJoinADomainThatANewerOneHasCreated(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 3)
	first := w.nodes["node1"]
	second := w.nodes["node2"]
	newer := w.nodes["node3"]
	first.createTokenForDomain()
	second.createTokenForDomain()
	w.setCode(secondCode)
	newer.createTokenForDomain()

	checkRefusal(t, newer.try(Request{Step: Create, Code: []byte(secondCode)}), "The SO PINs on node1 and node2 open only with")
	newer.hold(Request{Step: Create, Code: []byte(secondCode), Confirm: true})
	if needs := must(first.View(w.current(), slot)).Needs[Join]; needs != (Needs{Code: true, Previous: true}) {
		t.Errorf("joining needs %+v, want both recovery codes", needs)
	}
	checkRefusal(t, first.try(Request{Step: Join, Code: []byte(secondCode)}), "enter the previous recovery code")
	checkRefusal(t, first.try(Request{Step: Join, Code: []byte(secondCode), Previous: []byte(spareCode)}), "opens only with the recovery code")

	first.hold(Request{Step: Join, Code: []byte(secondCode), Previous: []byte(firstCode)})
	second.hold(Request{Step: Join, Code: []byte(secondCode)})
	first.checkInDomain()
	second.checkInDomain()
}

func TestNewDomainIsOfferedOnlyToTheNamedNodes(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 3)
	first := w.nodes["node1"]
	w.beginCeremony("node1")
	if err := first.Enter(t.Context(), first.ceremony().caller, slot, soPIN(), []string{"node1", "node2"}); err != nil {
		t.Fatal(err)
	}

	checkRefusal(t, w.nodes["node3"].try(Request{Step: Join, Officer: soPIN()}), "try again with the recovery code")
	w.nodes["node2"].hold(Request{Step: Join, Officer: soPIN()})
	w.nodes["node2"].checkInDomain()
}

// setCodeWithSpare is setCode with a lock that the spare code opens too.
func (w *world) setCodeWithSpare(code string) {
	spare := hsm.Copy{Point: must(must(parsed(code).Spare()).SharePoint())}
	lock := must(w.admin.MakeLock(w.t.Context(), 1, [][]byte{must(parsed(code).SharePoint())}, spare))
	w.setLock(code, must(json.Marshal(lock)))
}

func TestSOPINsAreRelockedOnlyForABackupKeyThatTheNodeKnows(t *testing.T) {
	t.Parallel()
	w := newWorldWithTokens(t, 2)
	first := w.nodes["node1"]
	second := w.nodes["node2"]
	second.createTokenForDomain()

	replaced := sealedFor(w.current().Backup)
	w.setCode(secondCode)
	w.edit(func(s *state.State) {
		s.Backup.OfficerLocks = []model.SealedDomain{replaced}
		s.Escrow.Keys = map[string]model.Escrowed{"key": {Slot: slot}} // that rules out a domain, but only for now
	})

	checkRefusal(t, second.try(Request{Step: Relock, Code: []byte(secondCode), Previous: []byte(firstCode)}), "cannot verify the current backup key")
	checkRefusal(t, first.try(Request{Step: Relock, Code: []byte(firstCode), Previous: []byte(firstCode)}), "not the current recovery code")
	first.hold(Request{Step: Relock, Code: []byte(secondCode), Previous: []byte(firstCode)})

	w.edit(func(s *state.State) { s.Escrow.Keys = nil })
	second.hold(Request{Step: Create, Code: []byte(secondCode), Confirm: true})
	second.checkInDomain()
}
