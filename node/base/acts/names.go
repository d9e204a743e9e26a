package acts

import (
	"maps"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// An act that names a key reserves that name until it ends. If the node stops, loses the majority or cannot list its token meanwhile, the
// token may have a key of which the cluster knows nothing. Such an act ends only once the node has reported the token again.

// Reported notes that the cluster has the current keys of this node's token in a slot.
func (a *Recorder) Reported(slot string) { a.setReported("slot/"+slot, true) }

// ReportFailed notes that this node has changed its token in a slot, and could not report that.
func (a *Recorder) ReportFailed(slot string) { a.setReported("slot/"+slot, false) }

// lacksReport reports whether a change of the token in a slot, which is given as an object, is known to be unreported.
func (a *Recorder) lacksReport(object string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	reported, known := a.reported[object]
	return known && !reported
}

func (a *Recorder) setReported(object string, reported bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reported[object] = reported
}

// awaitingReport returns a function that reports whether the act with an ID must stay open. Later reports do not change its answers,
// but later failures do.
func (a *Recorder) awaitingReport() func(id string) bool {
	a.mu.Lock()
	reported := maps.Clone(a.reported)
	a.mu.Unlock()

	return func(id string) bool {
		s := a.h.State()
		act := s.Acts[id]
		_, seated := s.Slots[strings.TrimPrefix(act.Object, "slot/")].Seats[a.h.Name()]
		return seated && (!reported[act.Object] || a.lacksReport(act.Object)) && s.ReservesNames(act)
	}
}

// awaitReport keeps an act open until the next report, if it reserves names.
func (a *Recorder) awaitReport(act model.Act) {
	if a.h.State().ReservesNames(act) {
		a.setReported(act.Object, false)
	}
}
