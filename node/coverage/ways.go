package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/entries"
)

// This file decides, for each key that a node lacks, whether the key is copied now, who sends it, or what prevents that. The result is a Way.
// A trip (model.Trip) is the history of the packages for one key and node. A release is a person's permission to copy a key to a node.
// Throughout, fp is a fingerprint, and prints is a list of them.

// A Way is the state of copying a key, or its certificates, to a node that lacks it.
type Way struct {
	Key     string    `json:"key"`  // fingerprint
	Node    string    `json:"node"` // that lacks it
	State   WayState  `json:"state"`
	Senders []string  `json:"senders,omitempty"` // that could send it, the first to do so first
	Certs   bool      `json:"certs,omitempty"`   // the node has the key, and lacks certificates that other nodes have
	Package string    `json:"package,omitempty"` // that it is in, while it is under way
	Tries   int       `json:"tries,omitempty"`   // packages that did not bring it
	Next    time.Time `json:"next,omitzero"`     // when it is tried again
	Reason  string    `json:"reason,omitempty"`  // why it does not go now, and what to do
	Failure string    `json:"failure,omitempty"` // why the last try failed, where the node has said so
}

// WayState is the state of a Way.
type WayState string

// States of a Way.
const (
	WayDue      WayState = "due"                    // a sender sends it now, or at its next attempt
	WayGoing    WayState = "under way"              // it is in a package that the node has not answered
	WayReleases WayState = "waits for release"      // a person must release it
	WayRemoved  WayState = "removed here"           // it was here, and a person has to say whether it comes back
	WayDeleted  WayState = "deletion follows"       // a program has deleted it here, and the others are about to follow
	WayByHand   WayState = "by hand"                // users create the packages of this slot
	WayBlocked  WayState = "cannot go as it is"     // something prevents it
	WayByDevice WayState = "copied by the HSM"      // the policy leaves copying to the HSM
	WayWaits    WayState = "waits for the receiver" // its slot is closed, or has not reported its keys
)

// RetryFirst and RetryMost bound the pause after a package that brought nothing: each is twice the one before.
const (
	RetryFirst = 5 * time.Second
	RetryMost  = 30 * time.Minute
)

// RetryPause returns how long a key waits after tries failed packages.
func RetryPause(tries int) time.Duration {
	if tries > 10 {
		return RetryMost
	}
	return min(RetryFirst<<max(tries-1, 0), RetryMost)
}

// Ways returns the ways of all keys of a slot to the nodes that lack them, under a policy. It is a pure function
// of the replicated state, so that all nodes agree. Its cost is linear in keys times nodes.
func Ways(s *state.State, label string, policy model.SyncPolicy, now time.Time) []Way {
	return NewCensus().Ways(s, label, policy, now)
}

// Ways is like the function Ways. Once the census is built, its cost is linear in the keys of the slot plus the ways.
func (c *Census) Ways(s *state.State, label string, policy model.SyncPolicy, now time.Time) []Way {
	c.mu.Lock()
	defer c.mu.Unlock()
	slot := s.Slots[label]
	c.update(slot, s.Keys[label])
	nodes := c.takers(s, slot, policy)
	var prints []string
	for fp := range c.gaps(nodes) {
		prints = append(prints, fp)
	}

	if len(prints) == 0 {
		return nil
	}

	slices.Sort(prints)
	w := wayfinder{s: s, slot: slot, held: s.Keys[label], policy: policy, keys: c.keys, same: c.same.Of(slot),
		mixed: mixedSchemes(slot), able: map[string][]string{}, trusting: map[string]bool{}, removals: map[string]Removals{}, now: now}
	w.compare = comparison{state: s, slot: slot, held: w.held, names: c.names(), found: map[conflictQuery]string{}}
	if w.same != nil {
		w.sameCerts = slot.SameCertificates()
	}

	slot.Sync = policy
	w.reports = entries.In(s, slot, now)
	w.certs = w.behind(prints)
	w.trips = s.Trips(label, prints, now)

	w.waiting = w.trips.Waiting(w.lacks)
	w.unable = map[string]bool{}
	for _, node := range c.nodes {
		if !w.takes(node) || slot.Seats[node].State != model.Active {
			w.unable[node] = true
		}
	}

	var list []Way
	for _, node := range nodes {
		if len(w.certs) > 0 || w.held[node].List().Len() < len(c.keys) { // otherwise it has all
			list = append(list, w.to(node, prints)...)
		}
	}
	return list
}

// A wayfinder holds the inputs and caches of Census.Ways.
type wayfinder struct {
	s       *state.State
	slot    model.Slot
	held    map[string]model.Inventory
	policy  model.SyncPolicy
	trips   model.Trips
	reports *entries.Slot
	compare comparison
	keys    map[string]keyHolders    // by fingerprint
	same    Tokens                   // the nodes that see the same token
	mixed   bool                     // see mixedSchemes
	certs   map[model.Pair]time.Time // see behind
	waiting map[string]int           // by node: packages that are on their way there
	able    map[string][]string      // by fingerprint: see ableSenders
	unable  map[string]bool          // nodes that send nothing
	ordered []string                 // the last result of unhindered

	sameCerts Tokens // the nodes that see the same certificates

	trusting map[string]bool     // by node: see trustsAll
	removals map[string]Removals // by fingerprint: see offered
	now      time.Time
}

// MaxWaiting limits the packages in transit to one node. Without it, each key that is created while a node is offline would
// be a package. The cluster would forget the oldest of them, and their keys would be sent again.
const MaxWaiting = 20

// takes reports whether a node takes part under the policy.
func (w *wayfinder) takes(node string) bool {
	return w.policy.Takes(node) && !w.slot.Seats[node].Waits
}

// lacks reports whether a node lacks a key, or certificates of it.
func (w *wayfinder) lacks(node, fp string) bool {
	has := w.held[node].List().Has(fp)
	if has && len(w.certs) > 0 {
		_, lacks := w.certs[model.Pair{Key: fp, Node: node}]
		return lacks
	}
	return !has && w.same.Holder(w.held, node, fp) == "" // otherwise the node has just not listed it yet
}

// to returns the ways to one node.
func (w *wayfinder) to(node string, prints []string) []Way {
	inv := w.held[node]
	var list []Way
	free := 0 // keys that would be copied without a release
	for _, fp := range prints {
		if !w.lacks(node, fp) {
			continue
		}
		way := w.way(fp, node, inv)
		if _, released := inv.Released[fp]; way.State == WayDue && !released && !way.Certs {
			free++
		}
		list = append(list, way)
	}

	// If more keys are due than the policy lets go at once, all of them wait for a release.
	if w.policy.Most == 0 || free <= w.policy.Most {
		return list
	}

	for i, way := range list {
		if _, released := inv.Released[way.Key]; way.State == WayDue && !released && !way.Certs {
			list[i].State = WayReleases
			list[i].Reason = fmt.Sprintf("%d keys at once are more than the %d that may be copied to a node automatically: release them", free, w.policy.Most)
		}
	}
	return list
}

// way returns the way of one key to one node that lacks it.
func (w *wayfinder) way(fp, node string, inv model.Inventory) Way {
	mine, has := inv.List().Lookup(fp)
	way := Way{Key: fp, Node: node, Certs: has}
	say := func(s WayState, reason string) Way {
		way.State = s
		way.Reason = reason
		return way
	}

	trip := w.trip(node, fp)
	way.Tries = trip.Tries
	way.Failure = trip.Reason
	if state, why := w.unwanted(fp, node); state != "" {
		return say(state, why)
	}

	if trip.Package != "" {
		way.State = WayGoing
		way.Package = trip.Package
		return way
	}

	if w.policy.Mode == model.ByDevice {
		return say(WayByDevice, notCopied(node))
	}

	var why string
	if way.Senders, why = w.senders(fp, node, mine); why != "" {
		return say(WayBlocked, why)
	}

	if has && mine.Entry.IsZero() {
		var going string
		if way.Senders, going = w.updaters(fp, node, way.Senders); len(way.Senders) == 0 {
			way.State = WayGoing
			way.Package = going
			return way
		}
	}

	if has { // senders returns a shared list only for a missing key, so this one may be sorted
		slices.SortStableFunc(way.Senders, func(a, b string) int { return originFirst(w.held[a].List().Get(fp), w.held[b].List().Get(fp)) })
	}

	h := w.held[way.Senders[0]].List().Get(fp)
	key := KeyCoverage{Key: KeyName{ID: h.ID, Label: h.Label, Class: h.Class, Fingerprint: fp}, Holders: w.keys[fp].nodes}
	other, what := w.compare.conflict(&key, node)
	if has {
		other, what = w.reports.Conflict(way.Senders[0], node, fp)
	}
	if other != "" {
		return say(WayBlocked, nameTaken(w.compare.slot, node, h.ID, what, other))
	}
	if state, why := w.blocker(fp, node, h); state != "" {
		return say(state, why)
	}

	return w.due(way, trip, h)
}

// unwanted returns why a node is not meant to get a key: it is being destroyed or deleted, or was removed there. Otherwise the state is empty.
func (w *wayfinder) unwanted(fp, node string) (WayState, string) {
	if d, ordered := w.s.Destruction(w.slot.Label, fp); ordered {
		return WayBlocked, orderedBy(d)
	}
	if d := w.pendingDeletion(fp, node); d != nil {
		return WayDeleted, d.String()
	}

	switch gone, removed := w.same.removed(w.held, node, fp); {
	case !removed:
		return "", ""
	case gone.node == node:
		return WayRemoved, fmt.Sprintf("removed %s: restore it there, or delete it everywhere", gone.from())
	default:
		return WayBlocked, gone.elsewhere()
	}
}

// due completes the way of the key h, which nothing holds back. After failed tries, it heeds the self-tests, and sets the time and the
// sender of the next one.
func (w *wayfinder) due(way Way, trip model.Trip, h model.Held) Way {
	way.State = WayDue
	way.Reason = trip.Reason
	if trip.Tries > 0 {
		way = w.heedSelfTests(way, h.Type)
	}

	if trip.Tries > 0 && way.State == WayDue {
		way.Next = trip.Last.Add(RetryPause(trip.Tries))
		first := trip.Tries % len(way.Senders) // another sender may succeed
		way.Senders = append(way.Senders[first:len(way.Senders):len(way.Senders)], way.Senders[:first]...)
	}
	return way
}

// blocker returns why a key that others could send is not due: its receiver is not ready, or a user has to act.
func (w *wayfinder) blocker(fp, node string, h model.Held) (WayState, string) {
	inv := w.held[node]
	seat := w.slot.Seats[node]
	has := inv.List().Has(fp)
	switch _, released := inv.Released[fp]; {
	case seat.Receiver == "" && seat.Opens == noScheme:
		return WayWaits, fmt.Sprintf("the HSM of %s receives no packages", node)
	case seat.Receiver == "":
		return WayWaits, fmt.Sprintf("the slot has never been active on %s, so it has no key to receive packages with: activate it there", node)
	case seat.State != model.Active:
		return WayWaits, fmt.Sprintf("the slot is closed on %s: %s", node, cmp.Or(seat.Reason, string(seat.State)))
	case seat.Reason != "":
		return WayWaits, fmt.Sprintf("%s: %s", node, seat.Reason)
	case !has && CannotReceive(w.s, w.slot.Label, node, h.Type) != "":
		return WayBlocked, notSent(w.s, w.slot.Label, node, h.Type)
	case inv.Reported.IsZero():
		return WayWaits, fmt.Sprintf("%s has not listed its keys yet", node)
	case !w.policy.ByItself() && has:
		return WayByHand, fmt.Sprintf("create a package with certificates for %s", node)
	case !w.policy.ByItself():
		return WayByHand, fmt.Sprintf("create a package for %s", node)
	case !w.policy.Moves(h):
		return WayBlocked, fmt.Sprintf("the slot is not set to copy %s keys automatically: create a package", h.Type)
	case w.policy.Mode == model.OnApproval && !released && !has:
		return WayReleases, fmt.Sprintf(`it must be released for %s, as with "keyferry sync release"`, node)
	case !released && !has && w.s.WeakensKey(w.slot.Label, node, fp):
		return WayReleases, fmt.Sprintf("before the restore, it was only on tokens that are better protected than that of %s: release it to accept that", node)
	case w.waiting[node] >= MaxWaiting:
		return WayWaits, fmt.Sprintf("%s are already waiting for %s; it is in the next one, as soon as one of them has been imported",
			acts.Plural(w.waiting[node], "package"), node)
	}

	return "", ""
}

// pendingDeletion returns the deletion of a key from a node's token, if others are about to follow it.
func (w *wayfinder) pendingDeletion(fp, node string) *Deletion {
	pending := func(node string) bool { return !w.held[node].Gone[fp].Due.IsZero() }
	if !pending(node) && !slices.ContainsFunc(w.same[node], pending) {
		return nil
	}
	return DeletionOf(w.s, w.slot.Label, fp)
}

// senders returns the nodes that could send a key to another: those that hold it, that the receiver trusts, and that no rule excludes. The one
// that had it first comes first. mine is the receiver's copy, and zero if it lacks the key. If there is no sender, why gives the reason.
func (w *wayfinder) senders(fp, to string, mine model.Held) (list []string, why string) {
	// In the usual case, nothing depends on the receiver: it lacks the whole key, trusts all nodes, and all HSMs use one scheme.
	if able := w.ableSenders(fp); mine.Fingerprint == "" && len(able) > 0 && w.trustsAll(to) && !w.mixed {
		return able, ""
	}

	holders := w.keys[fp].nodes
	if mine.Fingerprint != "" {
		holders = slices.DeleteFunc(slices.Clone(holders), func(node string) bool { return w.sameCerts.Same(to, node) || !w.helps(node, to, fp) })
	}
	if len(holders) == 0 {
		return nil, "no other node has what it lacks"
	}

	// These record why holders were passed over, so that the most useful reason can be given if none is left.
	var closed []string
	trusted := false // a trusted holder was passed over
	waits := ""      // a holder whose token is not admitted to the slot yet
	high := ""       // a holder whose token has a higher security level than the receiver's
	apart := ""      // a holder that has no wrapping scheme in common with the receiver

	for _, node := range holders {
		h := w.held[node].List().Get(fp)
		switch {
		case h.Obstacle != "" && (mine.Fingerprint == "" || ObstacleCode(h.Obstacle) == ObstacleFormat): // certificates can be sent without their key
			why = ObstacleWords(h.Obstacle)
		case !w.s.Trusts(to, node):
		case w.slot.Seats[node].Waits:
			waits = node
		case !w.policy.Takes(node):
			trusted = true
		case mine.Fingerprint == "" && w.slot.Lowers(node, to):
			high = node
		case w.slot.Seats[node].State != model.Active:
			trusted = true
			closed = append(closed, node)
		case w.mixed && mine.Fingerprint == "" && Scheme(w.slot, node, to) == "":
			trusted = true
			apart = node
		default:
			list = append(list, node)
		}
	}

	switch {
	case len(list) > 0:
		w.sortBySince(fp, list)
		return list, ""
	case len(closed) > 0:
		return nil, fmt.Sprintf("the slot is closed on %s, which has the key: activate it there", strings.Join(closed, " and on "))
	case apart != "":
		return nil, NoScheme(w.slot, apart, to)
	case waits != "":
		return nil, model.Outside(w.slot.Label, waits)
	case high != "":
		return nil, w.slot.TooLow(high, to)
	case trusted:
		return nil, fmt.Sprintf("%s, which has the key, is left out by the synchronization settings of the slot", strings.Join(holders, " or "))
	case why != "":
		return nil, why
	}

	return nil, fmt.Sprintf("%s does not trust %s: add the trust under \"Cluster\", \"Trust\"", to, strings.Join(holders, " or "))
}

// ableSenders returns the nodes that could send a key to a receiver that trusts them all, the earliest holder first. It is cached.
func (w *wayfinder) ableSenders(fp string) []string {
	list, known := w.able[fp]
	if !known {
		list = w.unhindered(fp)
		if len(w.unable) > 0 {
			list = slices.DeleteFunc(slices.Clone(list), func(node string) bool { return w.unable[node] })
		}
		w.able[fp] = list
	}
	return list
}

// unhindered returns the holders whose copy has no obstacle, the earliest first. The census keeps them until a copy changes.
func (w *wayfinder) unhindered(fp string) []string {
	h := w.keys[fp]
	if h.unhindered == nil {
		list := slices.DeleteFunc(slices.Clone(h.nodes), func(node string) bool { return w.held[node].List().Get(fp).Obstacle != "" })
		w.sortBySince(fp, list)
		if !slices.Equal(list, w.ordered) { // keys that were copied together share one list
			w.ordered = slices.Clip(list)
		}
		h.unhindered = w.ordered
		w.keys[fp] = h
	}
	return h.unhindered
}

// trustsAll reports whether a node takes the keys of all others that have a token in the slot.
func (w *wayfinder) trustsAll(to string) bool {
	all, known := w.trusting[to]
	if !known {
		all = true
		for from := range w.slot.Seats {
			all = all && (from == to || (w.s.Trusts(to, from) && !w.slot.Lowers(from, to)))
		}
		w.trusting[to] = all
	}
	return all
}

// sortBySince sorts holders by when they first reported the key.
func (w *wayfinder) sortBySince(fp string, nodes []string) {
	type holder struct {
		node  string
		since time.Time
	}
	holders := make([]holder, len(nodes))
	for i, node := range nodes {
		holders[i] = holder{node, w.held[node].List().Get(fp).Since}
	}
	slices.SortStableFunc(holders, func(a, b holder) int { return a.since.Compare(b.since) })
	for i, h := range holders {
		nodes[i] = h.node
	}
}

// Words describes the state of copying the key, for display.
func (w Way) Words(now time.Time) string {
	switch {
	case w.State == WayGoing:
		return fmt.Sprintf("it is being copied to %s, in package %s", w.Node, w.Package)
	case w.State != WayDue:
		return w.Reason
	case w.Tries == 0:
		return fmt.Sprintf("it is copied to %s automatically; %s sends it", w.Node, w.Senders[0])
	}

	again := "is tried again now"
	if w.Next.After(now) {
		again = "is tried again at " + w.Next.UTC().Format("15:04:05 UTC")
	}
	if w.Reason == "" {
		return fmt.Sprintf("%s did not bring it to %s; it %s", acts.Plural(w.Tries, "package"), w.Node, again)
	}
	return fmt.Sprintf("%s did not bring it to %s (%s); it %s", acts.Plural(w.Tries, "package"), w.Node, w.Reason, again)
}

// updateWords describes the state of updating the names and certificates that a node lacks, as a sentence.
func (w Way) updateWords(now time.Time) string {
	switch {
	case w.Tries > 0 && (w.State == WayDue || w.State == WayGoing):
		again := "now"
		if w.Next.After(now) {
			again = "at " + w.Next.UTC().Format("15:04:05 UTC")
		}
		return fmt.Sprintf("%s did not update it (%s); it is tried again %s", acts.Plural(w.Tries, "package"), cmp.Or(w.Failure, "no reason is known"), again)
	case w.State == WayGoing:
		return "It is being updated with package " + w.Package
	case w.State == WayDue:
		return "It is updated automatically from " + w.Senders[0]
	}
	return "It is not updated, because " + w.Reason
}
