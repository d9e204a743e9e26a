package export

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestCheckExporter(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	s := statetest.New(1, 1, 1, now)
	slot := statetest.Slot(0)
	fp := statetest.Key(slot, 0, now).Fingerprint

	roles := []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{slot}}}
	s.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: roles}, "carl": {Name: "carl", Roles: roles}}
	anna := model.Actor{Kind: model.ByAccount, Name: "anna"}
	carl := model.Actor{Kind: model.ByAccount, Name: "carl"}

	e := model.Export{Slot: slot, Keys: []string{fp}, Recipient: "kms", Fingerprint: "0b", By: anna.String(), Until: now.Add(time.Hour)}
	s.Exports = map[string]model.Export{state.ExportName(slot, e.Fingerprint): e}

	if err := CheckExporter(s, anna, statetest.Node(0), e, fp, now); err == nil || model.AsError(err).Reason != "export-alone" {
		t.Errorf("the person who opened the export gets %v", err)
	}
	if err := CheckExporter(s, carl, statetest.Node(0), e, fp, now); err != nil {
		t.Errorf("another crypto officer gets %v", err)
	}
}
