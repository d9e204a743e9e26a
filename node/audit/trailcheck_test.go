package audit

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// chained is the state of a cluster with n audit entries.
func chained(n int) *state.State {
	s := &state.State{Cluster: model.Info{ID: "c1"}, AuditBase: model.ChainStart("c1")}
	prev := s.AuditBase
	for i := range n {
		e := model.Entry{Seq: uint64(i + 1), Act: "slot.activate", Result: model.Done}
		e.Hash = e.Chained(prev)
		prev = e.Hash
		s.Audit = append(s.Audit, e)
	}
	return s
}

func TestTrailCheck(t *testing.T) {
	s := chained(12)
	trail := NewTrail(nil, nil, nil)
	if err := trail.check(s); err != nil {
		t.Fatal(err)
	}
	if first, last := trail.Checked(); first != 1 || last != 12 {
		t.Errorf("checked %d to %d", first, last)
	}

	more := chained(14)
	if err := trail.check(more); err != nil {
		t.Errorf("a trail that went on: %v", err)
	}

	more.Audit[12].Detail = "another"
	if err := NewTrail(nil, nil, nil).check(more); err == nil || !strings.Contains(err.Error(), "entry 13") {
		t.Errorf("a changed entry: %v", err)
	}

	s.AuditBase = s.Audit[3].Hash
	s.Audit = s.Audit[4:]
	if err := NewTrail(nil, nil, nil).check(s); err != nil {
		t.Errorf("a shortened trail: %v", err)
	}

	s.AuditBase = model.ChainStart("c1")
	if err := NewTrail(nil, nil, nil).check(s); err == nil {
		t.Error("a shortened trail with another base passes")
	}
}

// A node signs ten minutes after the first new entry, or when there are 500; a young trail sooner.
func TestTrailDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trail := NewTrail(&acts.Host{Node: "node1"}, nil, nil)
		s := &state.State{}
		if _, some := trail.due(s, time.Now()); some {
			t.Error("there is nothing to sign")
		}

		s.Audit = []model.Entry{{Seq: 1}}
		first := time.Now()
		for range 3 {
			if due, some := trail.due(s, time.Now()); !some || !due.Equal(first.Add(signEvery)) {
				t.Errorf("due %v, %v", due, some)
			}
			time.Sleep(time.Minute)
		}

		young := NewTrail(trail.h, nil, nil)
		now := time.Now()
		for age, want := range map[time.Duration]time.Duration{
			0:               signFirst,
			7 * time.Second: 7 * time.Second,
			4 * time.Minute: 4 * time.Minute,
			time.Hour:       signEvery,
		} {
			young.waiting = time.Time{}
			if due, some := young.due(&state.State{Audit: []model.Entry{{Seq: 1, Time: now.Add(-age)}}}, now); !some || due.Sub(now) != want {
				t.Errorf("a trail that is %v old is signed after %v, %v", age, due.Sub(now), some)
			}
		}

		s.Checkpoints = []model.Checkpoint{{Node: "node2", Seq: 1}}
		if _, some := trail.due(s, time.Now()); !some {
			t.Error("another node's signature counts as this one's")
		}

		s.Audit = []model.Entry{{Seq: signAfter}}
		if due, some := trail.due(s, time.Now()); !some || due.After(time.Now()) {
			t.Errorf("500 entries: due %v, %v", due, some)
		}

		s.Checkpoints = []model.Checkpoint{{Node: "node1", Seq: signAfter}}
		if _, some := trail.due(s, time.Now()); some {
			t.Error("all is signed")
		}
	})
}
