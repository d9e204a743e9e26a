package situation

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/words"
)

// SlotCopies counts the keys of a slot that nodes lack, and suggests a package for them.
type SlotCopies struct {
	Slot       string
	Policy     model.SyncPolicy
	Keys       int
	Missing    int       // keys that a node lacks
	Accepted   int       // like Missing, but accepted by a user
	Incomplete int       // keys that a node has with other names or certificates
	Unknown    int       // keys with a node that is offline, or whose slot is closed
	Absent     SomeNodes // that do not have the slot
	Offer      Offer     // of missing keys
	Update     Offer     // of the names and certificates of incomplete keys

	closed   int // those of Unknown for which only a closed slot is the reason
	updating int // keys that are being copied
	confined int // keys that are on one token, and can never be copied
	excused  int // like confined, but accepted by a user
}

// An Offer is a package that can be created now. It is zero if there is none.
type Offer struct {
	From string
	To   []string
	Keys int
}

// Mark returns a mark that is green only if every participating node is known to have every key.
func (s SlotCopies) Mark() words.Mark {
	switch {
	case s.Missing > 0:
		return words.Mark{Tone: words.Warn, Icon: "missing", Word: words.Plural(s.Missing, "key") + " missing"}
	case s.Incomplete > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: words.Plural(s.Incomplete, "key") + " incomplete"}
	case s.confined > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: words.Plural(s.confined, "key") + " cannot be copied"}
	case s.Unknown > 0 && s.closed == s.Unknown:
		return words.PresenceMark(coverage.SlotDown)
	case s.Unknown > 0:
		return words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Not confirmed"}
	case s.updating > 0:
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: "Being updated"}
	case s.Accepted > 0:
		return words.Mark{Tone: words.Mute, Icon: "check", Word: "Gaps accepted"}
	case s.excused > 0:
		return words.Mark{Tone: words.Mute, Icon: "check", Word: "Single copies accepted"}
	case s.Keys == 0:
		return words.Mark{Tone: words.Mute, Icon: "none", Word: "No keys"}
	case len(s.Absent) > 0:
		return words.Mark{Tone: words.Mute, Icon: "info", Word: "Slot not on " + s.Absent.String()}
	}

	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Complete"}
}

// Copies returns all slots, those that lack the most keys first.
func (v *Situation) Copies() (list []SlotCopies) {
	keys := map[string][]coverage.Group{}
	for _, k := range coverage.Groups(v.Coverage) {
		keys[k.Slot] = append(keys[k.Slot], k)
	}

	_, counts := v.CountKeys()
	for label, slot := range v.State.Slots {
		n := counts[label]
		s := SlotCopies{Slot: label, Policy: slot.Sync, Keys: n.All, Missing: n.Missing.Count, Accepted: n.Accepted, Incomplete: n.Incomplete.Count,
			Unknown: n.Unconfirmed.Count + n.PartlyClosed.Count + n.Closed, closed: n.PartlyClosed.Count + n.Closed, updating: n.Updating,
			confined: n.Confined, excused: n.Excused}
		s.Absent = slices.DeleteFunc(v.Names(), func(name string) bool { _, has := slot.Seats[name]; return has })
		offers := map[string]Offer{}
		for _, k := range keys[label] {
			v.offer(offers, k)
		}

		s.Offer = v.bestOffer(offers)
		s.Update = v.bestOffer(v.updateOffers(label, keys[label]))
		list = append(list, s)
	}

	slices.SortFunc(list, func(a, b SlotCopies) int {
		return cmp.Or(b.Missing-a.Missing, b.Incomplete-a.Incomplete, cmp.Compare(a.Slot, b.Slot))
	})
	return list
}

// Unconfirmed reports whether a node that has the slot of a key cannot tell now whether it has the key, or no node has the slot.
func (v *Situation) Unconfirmed(k *coverage.KeyCoverage) bool {
	if !k.Has(coverage.Unknown, coverage.SlotDown) {
		return false
	}
	seats := v.State.Slots[k.Slot].Seats
	for name := range seats {
		if p := k.Nodes[name]; p == coverage.Unknown || p == coverage.SlotDown {
			return true
		}
	}
	return len(seats) == 0
}

// offer adds keys to the offer of each node that can export them. Package files also serve receivers that are offline or closed,
// so their last report counts.
func (v *Situation) offer(offers map[string]Offer, k coverage.Group) {
	if k.Complete() {
		return
	}

	seats := v.State.Slots[k.Slot].Seats
	reports := v.State.Keys[k.Slot]
	var to []string
	for name, p := range k.Nodes {
		if p != coverage.Missing && p != coverage.Unknown && p != coverage.SlotDown {
			continue
		}
		if !reports[name].List().Has(k.Key.Fingerprint) && seats[name].Receiver != "" {
			to = append(to, name)
		}
	}

	if len(to) == 0 {
		return
	}

	for _, from := range k.Holders {
		if seats[from].State != model.Active || !v.Seen[from].Answers || reports[from].List().Get(k.Key.Fingerprint).Obstacle != "" {
			continue
		}
		addToOffer(offers, from, to, k.Keys)
	}
}

// updateOffers returns the offer of each node that has names or certificates which other copies of its keys lack.
func (v *Situation) updateOffers(slot string, keys []coverage.Group) map[string]Offer {
	offers := map[string]Offer{}
	if v.State.Slots[slot].Sync.Mode == model.ByDevice { // such a slot takes no packages
		return offers
	}

	seats := v.State.Slots[slot].Seats
	reports := v.State.Keys[slot]
	updates := coverage.UpdatesIn(v.State, slot, v.Now)
	for _, k := range keys {
		if !k.Incomplete() {
			continue
		}

		for _, from := range k.Holders {
			mine := reports[from].List().Get(k.Key.Fingerprint)
			to := slices.DeleteFunc(slices.Clone(k.Holders), func(name string) bool {
				theirs := reports[name].List().Get(k.Key.Fingerprint)
				return k.Nodes[name] != coverage.Incomplete || seats[name].Receiver == "" || !updates.Helps(from, name, mine, theirs)
			})
			if len(to) > 0 && seats[from].State == model.Active && v.Seen[from].Answers {
				addToOffer(offers, from, to, k.Keys)
			}
		}
	}
	return offers
}

func addToOffer(offers map[string]Offer, from string, to []string, keys int) {
	o := offers[from]
	o.From = from
	o.Keys += keys
	for _, name := range to {
		if !slices.Contains(o.To, name) {
			o.To = append(o.To, name)
		}
	}
	offers[from] = o
}

// bestOffer returns the offer with the most keys. This node wins a tie.
func (v *Situation) bestOffer(offers map[string]Offer) Offer {
	best := offers[v.Node]
	for _, name := range slices.Sorted(maps.Keys(offers)) {
		if offers[name].Keys > best.Keys {
			best = offers[name]
		}
	}

	slices.Sort(best.To)
	return best
}

// A Lack counts the keys that a new backup of one node would not contain.
type Lack struct {
	Keys   int
	Closed []string // slots with some of them that are closed on that node
}

// BackupLacks returns the Lack of each node, according to the last reports.
func (v *Situation) BackupLacks() map[string]Lack {
	all := map[string]int{}
	hindered := map[string][]string{}
	for i := range v.Coverage {
		k := &v.Coverage[i]
		all[k.Slot]++
		if !k.Unhindered() {
			hindered[k.Slot] = append(hindered[k.Slot], k.Key.Fingerprint)
		}
	}

	lacks := map[string]Lack{}
	for _, label := range slices.Sorted(maps.Keys(all)) {
		for name := range v.State.Nodes {
			l := lacks[name]
			switch seat, seated := v.State.Slots[label].Seats[name]; {
			case seat.State == model.Active:
				l.Keys += max(0, all[label]-exportable(v.State.Keys[label][name].List(), hindered[label]))
			case seated:
				l.Closed = append(l.Closed, label)
				fallthrough
			default:
				l.Keys += all[label]
			}
			lacks[name] = l
		}
	}

	return lacks
}

// exportable counts the keys without an obstacle. Only the keys in hindered can have one.
func exportable(keys model.KeyList, hindered []string) int {
	n := keys.Len()
	for _, fp := range hindered {
		if keys.Get(fp).Obstacle != "" {
			n--
		}
	}
	return n
}

// A KeyFilter selects keys.
type KeyFilter struct {
	Slot string // label; empty: all
	Show string // one of the words of KeyChoices; empty: all keys
	Node string // the node to which Show applies; empty: any. Without Show, it selects the keys that the node holds
	Text string // in label, ID or fingerprint
}

// NewKeyFilter returns a filter, or an error if show is not one of KeyChoices.
func NewKeyFilter(slot, show, node, text string) (KeyFilter, error) {
	var known []string
	for _, choice := range KeyChoices {
		if choice.Word == show {
			return KeyFilter{Slot: slot, Show: show, Node: node, Text: strings.TrimSpace(text)}, nil
		}
		if choice.Word != "" {
			known = append(known, choice.Word)
		}
	}
	return KeyFilter{}, &model.Error{Code: model.Invalid,
		Message: fmt.Sprintf("the list of keys cannot show %q: choose one of %s", show, strings.Join(known, ", "))}
}

// Values of KeyFilter.Show that are not a single presence.
const (
	ShowGaps     = "gaps"     // keys that are not everywhere, or not on the node, without those of showAccepted
	ShowAlone    = "alone"    // keys that only one node holds, or only the given node
	showStuck    = "stuck"    // keys that cannot be copied, although they need further copies
	showAccepted = "accepted" // keys that stay where they are on purpose
	showCerts    = "certificates-differ"
)

// A KeyChoice holds a value of KeyFilter.Show and its label.
type KeyChoice struct {
	Word     string
	Text     string
	presence coverage.Presence
}

// KeyChoices lists the choices in the order of the form.
var KeyChoices = []KeyChoice{
	{"", "All keys", ""},
	{ShowGaps, "Missing or incomplete on some nodes", ""}, {ShowAlone, "On one node only", ""},
	{showStuck, "Cannot be copied, not accepted", ""}, {showAccepted, "Cannot be copied, accepted", ""},
	{showCerts, "Certificates differ", ""}, {"missing", "Missing", coverage.Missing},
	{"incomplete", "Incomplete", coverage.Incomplete}, {"differs", "Differs", coverage.Differs},
	{"not-extractable", "Cannot be copied", coverage.NotExtractable}, {"slot-down", "Slot closed", coverage.SlotDown},
	{"removed", "Removed here", coverage.Removed}, {"left-out", "Left out", coverage.LeftOut},
	{"unknown", "Unknown", coverage.Unknown}, {"present", "Present", coverage.Present},
}

// Selects reports whether a key matches the filter, ignoring its Text.
func (f KeyFilter) Selects(k *coverage.KeyCoverage) bool {
	return (f.Slot == "" || k.Slot == f.Slot) && f.shows(k)
}

// shows reports whether a key matches Show and Node.
func (f KeyFilter) shows(k *coverage.KeyCoverage) bool {
	switch f.Show {
	case "":
		return f.Node == "" || slices.Contains(k.Holders, f.Node)
	case ShowGaps:
		p := k.Nodes[f.Node]
		// An acceptance excuses missing copies, but not incomplete ones.
		return (k.Accepted == nil || k.Incomplete()) && ((f.Node == "" && !k.Complete()) || (f.Node != "" && p != coverage.Present && p != coverage.LeftOut))
	case ShowAlone:
		return k.Single() && (f.Node == "" || slices.Contains(k.Holders, f.Node))
	case showStuck:
		return k.Stuck() && (f.Node == "" || slices.Contains(k.Holders, f.Node))
	case showAccepted:
		return k.Accepted != nil && (f.Node == "" || slices.Contains(k.Holders, f.Node))
	case showCerts:
		return k.Differ && (f.Node == "" || slices.Contains(k.Holders, f.Node))
	}

	i := slices.IndexFunc(KeyChoices, func(c KeyChoice) bool { return c.Word == f.Show })
	if f.Node == "" {
		return k.Has(KeyChoices[i].presence)
	}
	return k.Nodes[f.Node] == KeyChoices[i].presence
}

// KeyMatches reports whether a text is in a key's label or ID, or begins its fingerprint. An empty text matches every key.
func KeyMatches(k coverage.KeyName, text string) bool {
	text = strings.ToLower(text)
	return strings.Contains(strings.ToLower(k.Label), text) || strings.Contains(k.ID, text) ||
		strings.HasPrefix(k.Fingerprint, strings.ReplaceAll(text, " ", ""))
}

// Of returns the keys that match the filter.
func (f KeyFilter) Of(list []coverage.KeyCoverage) []coverage.KeyCoverage {
	matches := []coverage.KeyCoverage{}
	for i := range list {
		if k := &list[i]; f.Selects(k) && KeyMatches(k.Key, f.Text) {
			matches = append(matches, *k)
		}
	}
	return matches
}

// Query returns the filter as URL parameters.
func (f KeyFilter) Query() url.Values {
	q := url.Values{}
	for name, value := range map[string]string{"slot": f.Slot, "show": f.Show, "node": f.Node, "text": f.Text} {
		if value != "" {
			q.Set(name, value)
		}
	}
	return q
}

// Path returns the address of a page or a file with the filter. The page may have a query of its own.
func (f KeyFilter) Path(page string) string {
	q := f.Query().Encode()
	switch {
	case q == "":
		return page
	case strings.Contains(page, "?"):
		return page + "&" + q
	}
	return page + "?" + q
}
