package sheet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// TestEdition: each change is on the sheet, and only lasting ones outdate a printed one.
func TestEdition(t *testing.T) {
	s := &state.State{Slots: map[string]model.Slot{}}
	c := backups.Coverage{Coverage: catalog.Coverage{Known: true, Remote: true}}
	for _, step := range []struct {
		says     string
		outdates bool
		change   func()
	}{
		{"Recovery code", true, func() { s.Backup.Code.Public = []byte("public") }},
		{"/mnt/nas (a)", true, func() { s.Backup.Runs = map[string][]model.BackupRun{"a": {{Target: "nas", Address: "/mnt/nas"}}} }},
		{"new.tar in nas", false, func() { c.Files = []catalog.Needed{{File: catalog.File{Target: "nas", File: "new.tar"}}} }},
		{"next backup: root", false, func() { c.Keys = []catalog.Key{{Slot: "ca", Label: "root", Cause: catalog.Pending}} }},
		{"no backup on another machine: root", true, func() { c.Keys[0].Cause = catalog.Stays }},
		{"same role: bert", true, func() { c.People = &model.Restorers{Needed: []string{"anna"}, Instead: []string{"bert"}} }},
		{"reader: Carl (card", true, func() {
			s.Backup.Cards = model.BackupCards{Need: 1, Known: []model.BackupCard{{Holder: "Dora", Share: 1, Lost: true}, {Holder: "Carl", Share: 2}}}
		}},
		{"2 of eve and finn", true, func() {
			s.Slots["ca"] = model.Slot{Custody: []model.Split{{Threshold: 2, Shares: []model.Share{{Account: "eve"}, {Account: "finn"}}}}}
		}},
		{"0123 4567 89ab cdef; it is not relocked", true, func() { s.Slots["tls"] = model.Slot{Domain: model.Domain{ID: "0123456789abcdef"}} }},
		{"Spare code of tls fedc ba98", true, func() {
			s.Slots["tls"] = model.Slot{Domain: model.Domain{ID: "1", Sealed: model.SealedDomain{Spare: model.SpareSeal{Code: "fedcba9876543210"}}}}
		}},
	} {
		before := Of(s, c, time.Time{})
		step.change()
		if after := Of(s, c, time.Now()); !strings.Contains(fmt.Sprint(after), step.says) || (after.Edition != before.Edition) != step.outdates {
			t.Errorf("want %q, and a new edition after %s: %t; got %v", step.says, before.Edition, step.outdates, after)
		}
	}
}

func TestCardsOfOneShareAreOnePerson(t *testing.T) {
	cards := []model.BackupCard{
		{Point: []byte{0}, Holder: "Anna", Share: 1},
		{Point: []byte{1}, Holder: "Bert", Share: 2},
		{Point: []byte{2}, Holder: "Cleo", Share: 3, Lost: true},
		{Point: []byte{3}, Holder: "Anna", Share: 1},
		{Point: []byte{4}, Holder: "Dora", Share: 2}, // Bert has handed his spare over
		{Point: []byte{5}, Holder: "Cleo", Share: 3},
		{Point: []byte{6}, Holder: "Emil"},
	}
	s := new(state.State)
	s.Backup.Cards = model.BackupCards{Need: 2, Known: cards}

	want := fmt.Sprintf("2 of these people, with their PINs and a card reader: Anna (card %s or %s), Bert (card %s or %s of Dora) and Cleo (card %s).",
		cards[0].Check(), cards[3].Check(), cards[1].Check(), cards[4].Check(), cards[5].Check())
	if got := people(s, backups.Coverage{}); len(got) != 1 || got[0].Text != want {
		t.Errorf("got %+v, want %q", got, want)
	}
}
