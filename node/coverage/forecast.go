package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Forecast predicts the effects if a node restarts now: which slots stay closed, which keys no node can use, and which applications stop.
type Forecast struct {
	Node     string         `json:"node"`
	Sentence string         `json:"sentence"`         // a summary, for display
	Waits    string         `json:"waits,omitempty"`  // why the node itself waits for an operator
	Doubt    string         `json:"doubt,omitempty"`  // why this may not be right
	Quorum   string         `json:"quorum,omitempty"` // what the cluster cannot do meanwhile
	Slots    []SlotForecast `json:"slots"`
	Apps     []AppForecast  `json:"applications"`
}

// A SlotForecast is the forecast for one slot of the node.
type SlotForecast struct {
	Slot  string   `json:"slot"`
	Mode  string   `json:"mode"`
	Opens bool     `json:"opens"`         // whether it is activated automatically
	Why   string   `json:"why,omitempty"` // why it does not, and who must open it
	Apps  []string `json:"applications"`  // the applications that use it on the node

	Unusable []KeyName `json:"unusable_keys,omitempty"` // the keys that no node can use until the slot is active on this node again
}

// An AppForecast is the forecast for one application on the node.
type AppForecast struct {
	App   string `json:"application"`
	Stops bool   `json:"stops"`
	Why   string `json:"why,omitempty"` // what it waits for
}

// Closed returns the slots that do not open automatically.
func (f Forecast) Closed() []string {
	var list []string
	for _, s := range f.Slots {
		if !s.Opens {
			list = append(list, s.Slot)
		}
	}
	return list
}

// UnusableKeys counts the keys that no node can use during the restart.
func (f Forecast) UnusableKeys() (n int) {
	for _, s := range f.Slots {
		n += len(s.Unusable)
	}
	return n
}

// Stopped returns the applications that do not come back automatically.
func (f Forecast) Stopped() []string {
	var list []string
	for _, a := range f.Apps {
		if a.Stops {
			list = append(list, a.App)
		}
	}
	return list
}

// Surroundings holds the inputs of a forecast besides the replicated state.
type Surroundings struct {
	Seen   map[string]acts.Seen // by node
	Voters []string

	UsableOnlyOn map[string]map[string][]KeyName // by node and slot: the keys that no other node can use now
}

// NewForecast predicts a restart of a node from the replicated state and the health reports, so any node can compute it for any other.
func NewForecast(s *state.State, node string, around Surroundings) Forecast {
	f := Forecast{Node: node, Slots: []SlotForecast{}, Apps: []AppForecast{}}
	seen := around.Seen[node]
	if !seen.Answers {
		f.Doubt = fmt.Sprintf("%s is offline, so this is based on its last report.", node)
	}
	if s.Nodes[node].Protector == model.ByPassphrase {
		f.Waits = "somebody has to enter the passphrase of its node key on it (keyferry unseal)"
	}
	f.Quorum = withoutVoter(node, around)
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		seat, ok := s.Slots[label].Seats[node]
		if !ok {
			continue
		}
		slot := SlotForecast{Slot: label, Mode: seat.Mode, Why: staysClosed(s, s.Slots[label], seat, seen), Apps: []string{}}
		if slot.Why == "" && f.Waits != "" {
			slot.Why = "it is activated automatically when the passphrase of the node key has been entered"
		}
		slot.Opens = slot.Why == ""
		slot.Unusable = around.UsableOnlyOn[node][label]
		f.Slots = append(f.Slots, slot)
	}
	f.forecastApps(s)
	f.Sentence = f.sentence()
	if n := f.UnusableKeys(); n > 0 {
		f.Sentence += fmt.Sprintf(" During this time, %s cannot be used on any node.", acts.Plural(n, "key"))
	}
	return f
}

// staysClosed returns why a slot does not open after a restart, or "".
func staysClosed(s *state.State, slot model.Slot, seat model.Seat, seen acts.Seen) string {
	switch {
	case seat.Mode == model.Manual && !seat.Kept:
		return fmt.Sprintf("somebody who knows its authentication code has to enter it on %s", seat.Node)
	case seat.Mode == model.Shared:
		return sharedCodeReason(s, slot, seat)
	case seat.CodeRefused:
		return "its token refuses the stored code, because another program has changed it or the token is locked. Repair that before the restart"
	case seen.Answers && slices.Contains(seen.Health.Modules, seat.Module):
		return fmt.Sprintf("its module %s is not running", seat.Module)
	case seat.State == model.Broken:
		return "it does not work at the moment: " + seat.Reason
	}
	return ""
}

// WhoOpens says who has to activate a token that is closed.
func WhoOpens(s *state.State, slot model.Slot, seat model.Seat) string {
	if seat.Mode == model.Shared {
		return sharedCodeReason(s, slot, seat)
	}
	people := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Accounts)), func(name string) bool {
		return state.Authorize(s, model.Actor{Kind: model.ByAccount, Name: name}, seat.Node, model.MayActivate, slot.Label) != nil
	})
	who := "somebody has to activate it on " + seat.Node
	if seat.Mode == model.Manual && !seat.Kept {
		who = "somebody who knows its authentication code has to enter it on " + seat.Node
	}
	if len(people) > 0 {
		who += ". That is allowed for " + ListOf(people)
	}
	return who
}

// sharedCodeReason names the custodians who must open a slot with a shared code.
func sharedCodeReason(s *state.State, slot model.Slot, seat model.Seat) string {
	p, _ := slot.Generation(seat.Generation)
	who := neededCustodians(s, slot.Label, p)
	if next, changing := slot.Generation(seat.Next); changing {
		who += ". A change of its authentication code is not finished, so the new code is needed as well. For that, " + neededCustodians(s, slot.Label, next)
	}
	return who
}

// neededCustodians names the custodians who are needed for one split.
func neededCustodians(s *state.State, label string, p model.Split) string {
	threshold, holders := p.Threshold, p.Holders()
	if threshold == 0 {
		return "its custodians have to activate it together"
	}
	who := fmt.Sprintf("%d of its %d custodians have to activate it together", threshold, len(holders))
	switch {
	case len(holders) == 1:
		who = "its custodian has to activate it"
	case threshold == 1:
		who = fmt.Sprintf("one of its %d custodians has to activate it", len(holders))
	}
	for i, share := range p.Shares {
		switch {
		case s.Holds(label, share.Account, p) != nil:
			holders[i] += " (cannot take part)"
		case len(share.Cards) > 0:
			holders[i] += " (smart card)"
		}
	}
	who += ": " + strings.Join(holders, ", ")
	if s.Live(label, p) < threshold {
		who += ". Too few can take part, so it cannot be activated again"
	}
	return who
}

// forecastApps adds the applications that run on the node.
func (f *Forecast) forecastApps(s *state.State) {
	stops := map[string]string{} // application -> what it waits for
	for _, name := range slices.Sorted(maps.Keys(s.Apps)) {
		app := s.Apps[name]
		if !app.On(f.Node) {
			continue
		}
		var closed []string
		for i := range f.Slots {
			if slot := &f.Slots[i]; slices.Contains(app.Slots, slot.Slot) {
				slot.Apps = append(slot.Apps, name)
				if !slot.Opens {
					closed = append(closed, slot.Slot)
				}
			}
		}
		stops[name] = ""
		if len(closed) > 0 {
			stops[name] = map[bool]string{true: "it is waiting for slot ", false: "it is waiting for the slots "}[len(closed) == 1] + strings.Join(closed, ", ")
		}
	}
	for again := true; again; { // a stop spreads to dependent applications
		again = false
		for _, name := range slices.Sorted(maps.Keys(stops)) {
			why := stops[name]
			for _, before := range s.Apps[name].After {
				if why == "" && stops[before] != "" {
					stops[name], again = "it starts after "+before+", which stops", true
					break
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(stops)) {
		f.Apps = append(f.Apps, AppForecast{name, stops[name] != "", stops[name]})
	}
}

func (f *Forecast) sentence() string {
	closed, stopped := f.Closed(), f.Stopped()
	begin := fmt.Sprintf("If %s restarts now, ", f.Node)
	apps := ""
	if len(stopped) > 0 {
		verb := map[bool]string{true: "stops", false: "stop"}[len(stopped) == 1]
		apps = fmt.Sprintf(", and %s %s (%s)", acts.Plural(len(stopped), "application"), verb, strings.Join(stopped, ", "))
	}
	switch {
	case f.Waits != "":
		return begin + "it stays sealed until somebody enters the passphrase of its node key" + apps + "."
	case len(f.Slots) == 0:
		return begin + "nobody is needed: it has no slots."
	case len(closed) == 0 && len(f.Slots) == 1:
		return begin + "its slot is activated automatically: nobody is needed."
	case len(closed) == 0:
		return begin + fmt.Sprintf("all %d slots are activated automatically: nobody is needed.", len(f.Slots))
	case len(closed) == 1:
		return begin + fmt.Sprintf("slot %s stays closed%s.", closed[0], apps)
	}
	return begin + fmt.Sprintf("%d of %d slots stay closed (%s)%s.", len(closed), len(f.Slots), strings.Join(closed, ", "), apps)
}

// withoutVoter returns a warning if the cluster loses its quorum while a node is offline.
func withoutVoter(node string, around Surroundings) string {
	if len(around.Voters) < 2 || !slices.Contains(around.Voters, node) {
		return ""
	}
	votes := CountVotes(around.Voters, func(v string) bool { return v != node && around.Seen[v].Votes() })
	if votes.Answer >= votes.Needed() {
		return ""
	}
	text := "While it is offline: " + votes.String()
	if votes.Answer > (len(around.Voters)-1)/2 {
		text += fmt.Sprintf(" If it will be offline for longer, remove its vote first: keyferry nodes vote %s off.", node)
	}
	return text
}
