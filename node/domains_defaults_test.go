package node

import (
	"bytes"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/slots"
)

// A slot without a domain gets one later, and the spare code that came with the recovery code makes up for the loss of that.
func TestOrdinarySlotGetsADomainThatOutlivesTheRecoveryCode(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	code := recoveryCode(t, m)
	spare, err := m.Backups.SpareOf([]byte(code))
	if err != nil {
		t.Fatal(err)
	}

	err = m.Backups.ConfirmCode(t.Context(), console, bytes.Clone(spare))
	if err == nil || !strings.Contains(err.Error(), "that is the spare code") {
		t.Errorf("the spare code as the recovery code: %v", err)
	}

	if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: vault, Mode: model.Generated}); err != nil {
		t.Fatal(err)
	}
	hold(t, m, domains.Create, code)

	code = loseRecoveryCode(t, m)
	if v := hold(t, m, domains.Relock, code, withSpare(string(spare))); !v.Opens || !v.RecoverySpare || !v.Tokens[0].Joined {
		t.Errorf("after relocking: %+v", v)
	}
}
