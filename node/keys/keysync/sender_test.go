package keysync

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/nodetest"
)

// An imported package counts as on its way until the receiver reports, or for some time. No change of state marks the end of that time.
func TestSenderWakesAfterReceipt(t *testing.T) {
	now := time.Now()
	p := model.Package{Slot: "demo", Source: "node1", Receivers: []string{"node2"}, Keys: []string{"key"}, Auto: true,
		Created: now, Expires: now.Add(time.Hour), Receipts: map[string]model.Receipt{}}
	s := &state.State{
		Nodes: map[string]model.Node{"node1": {}, "node2": {}},
		Slots: map[string]model.Slot{"demo": {Label: "demo", Sync: model.SyncPolicy{Mode: model.Automatic},
			Seats: map[string]model.Seat{"node1": {}, "node2": {}}}},
		Keys:     map[string]map[string]model.Inventory{"demo": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"key": {Fingerprint: "key"}})}},
		Packages: map[string]model.Package{"package": p},
	}
	y := &engine{h: nodetest.Host(t), tasks: newScheduler()}
	if _, again := y.dueItems(s, "demo"); !again.IsZero() {
		t.Errorf("before the receipt, the sender looks again at %v", again)
	}

	p.Receipts["node2"] = model.Receipt{Time: time.Now()}
	if _, again := y.dueItems(s, "demo"); again.IsZero() || time.Until(again) > minBackoff {
		t.Errorf("after the receipt, the sender looks again at %v", again)
	}
}

// One key causes several checks in a row, which do not wait for each other. A state that keeps changing is checked at a limited rate.
func TestPace(t *testing.T) {
	var p pace
	now := time.Now()
	for range sendSaved / sendPause {
		if pause := p.after(now, now); pause > 0 {
			t.Fatalf("after a quiet time, a check is followed by a pause of %v", pause)
		}
	}

	if pause := p.after(now, now); pause != sendPause {
		t.Errorf("after many checks, the pause is %v", pause)
	}
	if pause := p.after(p.rested, p.rested.Add(5*time.Millisecond)); pause != 100*time.Millisecond {
		t.Errorf("after a long check, the pause is %v", pause)
	}
	if pause := p.after(p.rested, p.rested.Add(time.Minute)); pause > 2*time.Second {
		t.Errorf("after the process was stopped during a check, the pause is %v", pause)
	}
}
