package situation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

func TestVanishedProblems(t *testing.T) {
	s := &state.State{Vanished: map[string]model.Vanished{
		"a ca":  {Slot: "ca", Key: model.Held{Fingerprint: "a", Label: "root"}, Node: "node2", Backup: model.StoredAt{Node: "node2", Target: "nas", File: "b.tar"}},
		"b web": {Slot: "web", Key: model.Held{Fingerprint: "b", Label: "www"}},
		"c web": {Slot: "web", Key: model.Held{Fingerprint: "c", Label: "mail"}},
	}}
	list := (&Situation{Now: time.Now(), Node: "node1", State: s}).vanishedProblems()
	if len(list) != 2 || list[0].Severity != Bad || !strings.Contains(list[0].Text, "root") || !strings.Contains(list[0].Remedy, "b.tar") ||
		!strings.Contains(list[0].Remedy, "No backup that counts") || !strings.Contains(list[1].Text, "mail and www") {
		t.Errorf("%+v", list)
	}
}

func TestCapacityProblems(t *testing.T) {
	for accounts, want := range map[int]string{159: "", 160: Warn, 200: Bad} {
		s := &state.State{Accounts: map[string]model.Account{}}
		for i := range accounts {
			s.Accounts[fmt.Sprint(i)] = model.Account{}
		}
		got := ""
		for _, p := range (&Situation{State: s}).capacityProblems() {
			got = p.Severity
		}
		if got != want {
			t.Errorf("%d accounts: severity %q", accounts, got)
		}
	}
}

func TestVanishedCertificateProblems(t *testing.T) {
	root := model.Held{Fingerprint: "a", Label: "root", Use: model.UseCA}
	now := time.Now()
	s := &state.State{Uncertified: map[string]model.Vanished{"a ca": {Slot: "ca", Key: root, Time: now}},
		Keys: map[string]map[string]model.Inventory{"ca": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"a": root})}}}
	if list := (&Situation{Now: now, State: s}).vanishedCertificateProblems(); len(list) > 0 {
		t.Errorf("while a program may store the next: %+v", list)
	}
	list := (&Situation{Now: now.Add(certificateGrace), State: s}).vanishedCertificateProblems()
	if len(list) != 1 || list[0].Severity != Bad || !strings.Contains(list[0].Text, "key root") {
		t.Fatalf("%+v", list)
	}
	if !strings.Contains(list[0].Remedy, "backup restore FILE --slot ca --key root") || strings.Contains(list[0].Remedy, "SLOT") {
		t.Errorf("the remedy: %s", list[0].Remedy)
	}

	waiting := &Situation{Now: now, State: s, Tasks: []issuing.Task{{Slot: "ca", Label: "root", Fingerprint: "a"}}}
	if second := waiting.CertificateProblems(); len(second) > 0 {
		t.Errorf("a second alert: %+v", second)
	}
}
