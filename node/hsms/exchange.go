package hsms

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"reflect"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
)

// Path is the route at which a node reports its HSMs to other nodes. With the query "now" it queries its modules first.
const Path = "/node/v1/hsms"

const (
	refreshInterval = time.Minute      // the maximum age of a node's report
	pollInterval    = 2 * time.Second  // between checks for nodes that are due
	requestTimeout  = 8 * time.Second  // for one node, which may have to ask a slow device
	ownAge          = 30 * time.Second // how long this node's own report is cached
	ownAgeNow       = time.Second      // the same, for a request that asks the modules again
	maxRequests     = 8                // at once
)

// Others are the other nodes.
type Others interface {
	Seen(node string) acts.Seen
	Get(ctx context.Context, node, path string, read func(io.Reader) error) error
}

// HSMs collects the HSM reports of all nodes. They are stored, because they are needed while a node is offline.
type HSMs struct {
	h      *acts.Host
	own    func(ctx context.Context, now bool) []HSM
	others Others

	ownMu  sync.Mutex // guards mine and mineAt
	mine   Report
	mineAt uint64 // index of the state when mine was created

	mu      sync.Mutex
	reports map[string]Report    // by node
	stored  map[string]Report    // by node: what this process has last written to the store
	asked   map[string]time.Time // by node: when it was last asked
}

// New loads the stored reports. own lists the HSMs of this node; with now it also looks for tokens that its modules do not show yet.
func New(h *acts.Host, others Others, own func(ctx context.Context, now bool) []HSM) *HSMs {
	o := &HSMs{h: h, own: own, others: others, reports: map[string]Report{}, stored: map[string]Report{}, asked: map[string]time.Time{}}
	reports, err := store.All[Report](h.Store, store.HSMs)
	if err != nil {
		h.Log.Error("what other nodes told about their HSMs cannot be read", "error", err)
	}
	for _, r := range reports {
		o.reports[r.Node] = r
	}
	return o
}

// List returns the overview of all HSMs. With now, all nodes query their modules first.
func (o *HSMs) List(ctx context.Context, now bool) Overview {
	return o.ListFor(ctx, o.h.Self().Actor, now)
}

// ListFor is List without the slots that an actor does not see.
func (o *HSMs) ListFor(ctx context.Context, actor model.Actor, now bool) Overview {
	if now {
		o.fetch(ctx, func(string) bool { return true }, Path+"?now")
	}
	mine := o.ownReport(ctx, now)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reports[o.h.Node] = mine
	s := o.h.StateFor(actor)
	return list(s, access.Shown(s.Hidden(), o.reports), func(node string) bool { return o.others.Seen(node).Answers })
}

// Of asks one node about its HSMs. If it does not answer, the report is its last one, or empty, and current is false.
func (o *HSMs) Of(ctx context.Context, node string) (r Report, current bool) {
	if node == o.h.Node {
		return o.ownReport(ctx, false), true
	}
	asked := time.Now()
	o.fetch(ctx, func(other string) bool { return other == node }, Path)
	o.mu.Lock()
	defer o.mu.Unlock()
	r = o.reports[node]
	return r, !r.Time.Before(asked)
}

// ownReport returns this node's report. It is cached, because many nodes may ask at once.
func (o *HSMs) ownReport(ctx context.Context, now bool) Report {
	o.ownMu.Lock()
	defer o.ownMu.Unlock()
	age := ownAge
	if now {
		age = ownAgeNow
	}
	if index := o.h.State().Index; index != o.mineAt || time.Since(o.mine.Time) > age { // slots and certificates may have changed
		o.mineAt = index
		o.mine = Report{Node: o.h.Node, Time: time.Now().UTC(), HSMs: o.own(ctx, now)}
	}
	return o.mine
}

// Changed invalidates this node's cached report.
func (o *HSMs) Changed() {
	o.ownMu.Lock()
	defer o.ownMu.Unlock()
	o.mine.Time = time.Time{}
}

// Serve sends this node's report to another node.
func (o *HSMs) Serve(w http.ResponseWriter, r *http.Request) {
	acts.Respond(w, http.StatusOK, o.ownReport(r.Context(), r.URL.Query().Has("now")))
}

// Watch keeps the reports of other nodes up to date.
func (o *HSMs) Watch(ctx context.Context) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	before := o.h.State().Slots
	for {
		slots := o.h.State().Slots
		o.fetch(ctx, func(node string) bool {
			return time.Since(o.asked[node]) > refreshInterval || seatChanged(before, slots, node)
		}, Path)
		before = slots
		o.forget()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// seatChanged reports whether a node has a new token in a slot, or one whose state has changed.
func seatChanged(before, now map[string]model.Slot, node string) bool {
	for label, slot := range now {
		if !reflect.DeepEqual(slot.Seats[node], before[label].Seats[node]) {
			return true
		}
	}
	return false
}

// fetch asks the nodes that are online and due.
func (o *HSMs) fetch(ctx context.Context, due func(node string) bool, path string) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var all sync.WaitGroup
	defer all.Wait()

	places := make(chan struct{}, maxRequests)
	for node := range o.h.State().Nodes {
		if node == o.h.Node || !o.others.Seen(node).Answers {
			continue
		}

		o.mu.Lock()
		ask := due(node)
		if ask {
			o.asked[node] = time.Now()
		}
		o.mu.Unlock()

		if !ask {
			continue
		}

		places <- struct{}{}
		all.Go(func() {
			defer func() { <-places }()
			var r Report
			err := o.others.Get(ctx, node, path, func(from io.Reader) error { return json.NewDecoder(io.LimitReader(from, maxReport)).Decode(&r) })
			if err != nil {
				o.h.Log.Debug("a node does not tell about its HSMs", "node", node, "error", err)
				return
			}
			o.save(node, r)
		})
	}
}

// maxReport limits the size of a report. It fits a thousand tokens.
const maxReport = 1 << 20

// storeEvery is the interval at which an unchanged report is stored again, to update its time.
const storeEvery = time.Hour

// save stores a node's report, with the local time of receipt, because clocks differ.
func (o *HSMs) save(node string, r Report) {
	r.Node = node
	r.Time = time.Now().UTC()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reports[node] = r
	if old := o.stored[node]; reflect.DeepEqual(old.HSMs, r.HSMs) && r.Time.Sub(old.Time) < storeEvery {
		return
	}
	o.stored[node] = r
	if err := o.h.Store.Put(store.HSMs, node, r); err != nil {
		o.h.Log.Warn("what a node told about its HSMs cannot be stored", "node", node, "error", err)
	}
}

// forget drops nodes that were removed from the cluster.
func (o *HSMs) forget() {
	nodes := o.h.State().Nodes
	o.mu.Lock()
	defer o.mu.Unlock()
	for node := range o.reports {
		if _, member := nodes[node]; !member && len(nodes) > 0 {
			delete(o.reports, node)
			delete(o.stored, node)
			if err := o.h.Store.Drop(store.HSMs, node); err != nil {
				o.h.Log.Warn("what a removed node told about its HSMs cannot be dropped", "node", node, "error", err)
			}
		}
	}
}
