package situation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// TestExpiry: the node has no token in the slot, and no node has it open.
func TestExpiry(t *testing.T) {
	now := time.Now()
	summary := func(days int) model.CertificateSummary {
		return model.CertificateSummary{SHA256: fmt.Sprintf("%024x%040x", days, 0), From: now.AddDate(-10, 0, 0), Until: now.AddDate(0, 0, days), CA: true}
	}

	held := func(changed int, list ...model.CertificateSummary) model.Held {
		h := model.Held{Fingerprint: "ab", Label: "root", StoredSince: now.AddDate(0, 0, changed), Summaries: model.ListOf(list...)}
		for _, c := range list {
			h.Certs = model.NewCerts(append(h.Certs.List(), c.SHA256))
		}
		return h
	}

	soon := summary(9)
	late := summary(900)
	foreign := summary(901)
	foreign.Foreign = true
	moved := held(-1, soon, foreign) // the same certificates, but only its own has the key's ID
	moved.Summaries = model.ListOf(soon)
	moved.StoredSince = now
	old := held(-1, soon)
	old.Summaries = model.List[model.CertificateSummary]{}
	read := issuing.Catalog{}
	read.Add(issuing.BriefOf("ab", soon))
	const expires, unknown = "The certificate of key root in slot ca expires in 9 days.", "The expiry of the certificate of 1 key in slot ca is not known."

	cache := new(certificatesCache) // shared, so that each case is also a change of the one before
	for _, c := range []struct {
		name string
		a, b model.Held
		read issuing.Catalog
		want string // the beginning of the text and the remedy
	}{
		{"valid", held(-1, late), held(-1, late), nil, ""},
		{"expires on both nodes", held(-1, soon), held(-1, soon), nil, expires},
		{"renewed on one", held(-2, soon), held(-1, late), nil, ""},
		{"put back on one", held(-1, soon), held(-2, late), nil, expires},
		{"beside its successor", held(-1, late, soon), held(-1, late, soon), nil, ""},
		{"beside that of another key", held(-1, soon, foreign), held(-1, soon, foreign), nil, expires},
		{"beside that of another key on one", moved, held(-1, soon, foreign), nil, expires},
		{"deleted on one", held(0), held(-1, soon), nil, expires},
		{"closed since the upgrade", old, old, nil, unknown + " Activate the slot once"},
		{"opened on one", old, held(-1, soon), nil, expires},
		{"renewed on one since", old, held(0, late), nil, ""},
		{"not reported, but read here", old, old, read, expires},
		{"unreadable", held(-1, model.CertificateSummary{SHA256: soon.SHA256, Unreadable: true}), held(-2), nil,
			"Key root in slot ca has a certificate that cannot"},
	} {
		s := &state.State{Nodes: map[string]model.Node{"c": {Protocol: model.Protocol}}, Slots: map[string]model.Slot{"ca": {}},
			Keys: map[string]map[string]model.Inventory{"ca": {
				"a": model.Inventory{}.WithKeys(map[string]model.Held{"ab": c.a}), "b": model.Inventory{}.WithKeys(map[string]model.Held{"ab": c.b})}}}
		v := &Situation{Now: now, Node: "c", State: s, Catalogs: map[string]issuing.Catalog{"ca": c.read}}
		v.ownTasks = []issuing.Task{{Slot: "ca", Fingerprint: "ab"}} // outdated: it has a certificate by now
		v.checkCertificates(cache.of(s))
		list := slices.Concat(v.CertificateProblems(), v.unknownExpiryProblems())
		if len(list) != min(len(c.want), 1) || (len(list) == 1 && (!strings.HasPrefix(list[0].Text+" "+list[0].Remedy, c.want) || list[0].note())) {
			t.Errorf("%s: %+v", c.name, list)
		}

		if notes := v.foreignCertificateProblems(); (len(notes) == 1) != strings.HasPrefix(c.name, "beside that of another key") {
			t.Errorf("%s: the notes on certificates of other keys are %+v", c.name, notes)
		}

		known := c.want == "" || c.want == expires
		if v.Sees(certificateExpires.of("", "ca", "ab")) != known || (len(v.CAs) == 1) != known {
			t.Errorf("%s: known should be %v; CAs: %+v", c.name, known, v.CAs)
		}
	}
}

func TestHistoryFills(t *testing.T) {
	v := &Situation{State: new(state.State)}
	for v.State.Certificates.RemovedPercent() < historyWarning {
		if list := v.historyProblems(); len(list) > 0 {
			t.Fatalf("too early: %+v", list)
		}
		v.State.Certificates = append(v.State.Certificates, model.CertificateRecord{As: model.KeptRemoved, DER: [][]byte{make([]byte, 1<<20)}})
	}
	if list := v.historyProblems(); len(list) != 1 || !strings.Contains(list[0].Text, "81% full") {
		t.Errorf("%+v", list)
	}
}

// A restart makes a node forget how many keys it could not list.
func TestFullSlotThatIsClosed(t *testing.T) {
	inv := model.Inventory{}
	for !inv.Full() {
		inv = inv.WithKey(fmt.Sprint(inv.List().Len()), model.Held{})
	}
	for s, want := range map[model.SeatState]int{model.Down: 1, model.Active: 0} {
		v := &Situation{Node: "a", Seen: map[string]acts.Seen{"a": {Answers: true}}, State: &state.State{Nodes: map[string]model.Node{"a": {}},
			Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{"a": {State: s}}}},
			Keys:  map[string]map[string]model.Inventory{"ca": {"a": inv}}}}
		if list := v.reportProblems(); len(list) != want {
			t.Errorf("%s: %+v", s, list)
		}
	}
}
