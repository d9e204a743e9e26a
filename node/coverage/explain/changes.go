package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// An ApprovalPreview says who would gain access if a request for approval were carried out now.
type ApprovalPreview struct {
	Summary  string    `json:"summary"` // in a few words, for lists
	Warning  string    `json:"warning,omitempty"`
	Sections []Section `json:"sections"` // one for each set of keys

	Changes []access.Change `json:"changes"` // the changes from which the sections are derived
}

// Request returns the preview of a pending request.
func Request(s *state.State, a model.Approval) ApprovalPreview {
	changes := fsm.AccessChanges(s, a)
	sh := describeChanges(s, a, commands.Requested(a), slices.Concat(changes, fsm.BarredChanges(s, a)))
	addForgottenGuards(&sh, s, a)
	o := ApprovalPreview{Sections: sh.build(nil), Changes: append([]access.Change{}, changes...)}
	o.Summary = o.summary()
	return o
}

// Changes describes the access that a command adds.
func Changes(s *state.State, cmd commands.Command, changes []access.Change) []Section {
	sh := describeChanges(s, model.Approval{}, cmd, changes)
	return sh.build(nil)
}

// describeChanges turns changes of access into lines, with one section for each set of keys. a is the request for approval of cmd, or the zero
// Approval if there is none.
func describeChanges(s *state.State, a model.Approval, cmd commands.Command, changes []access.Change) (sh sectionBuilder) {
	label := keyLabels(s, cmd)
	// A change of an account is one for each slot, so the slots are collected first.
	type gain struct {
		phrase
		names     string
		key, from string
		named     bool // it is for the keys that the request lists
		several   bool // key has more than one name
		escrowed  bool // it is for the copies in escrow, and from is the slot of their master escrow key
	}

	var gains []gain
	slots := map[gain][]string{}
	changes = slices.Concat(changes, admitted(s, changes))
	for _, c := range distinct(changes, func(c access.Change) access.Grant { return c.Grant }) {
		open, opens := cmd.(*commands.OpenClient)
		if opens {
			c.OpenUntil = time.Time{} // it depends on when the command is carried out
		}

		p, names := describeChange(c, keysInSentence(s, c, label))
		p.how += alsoTakes(s, c)
		if opens {
			p.how += describeOpening(s, open)
		}
		if export, exports := cmd.(*commands.OpenExport); exports {
			p.how += " The export is open for " + model.PeriodWords(export.Period()) + "."
		}
		g := gain{phrase: p, names: strings.Join(names, "\n"), from: c.From, named: len(c.KeyNames) > 0, escrowed: c.ByMasterKey()}
		if c.Key != "" {
			g.key = label(c)
		} else if g.named && a.Act == "" {
			g.key = text.Some(namedKeys(s, c.Grant), maxNames)
			g.several = len(c.KeyNames) > 1
		}
		if g.escrowed && g.key != "" { // all who gain the key share one section
			g.from = ""
			g.escrowed = false
		}
		if c.Way == access.ImportKey { // the keys stay where they are
			g.from = ""
		}
		if slots[g] == nil {
			gains = append(gains, g)
		}
		slots[g] = append(slots[g], c.Slot)
	}

	for _, g := range gains {
		title := whichKeys(s, slots[g], g.key, g.from, g.several)
		if g.key == "" && g.from == "" && (g.named || sendsKeys(a)) { // tokens keep their guards, and get more keys
			title = "Keys of this request, in slot " + a.Slot
		}
		if g.escrowed {
			title = whichKeys(s, slots[g], "", "", false) + ", through their master escrow key in slot " + g.from
		}
		sh.add(heading{title: title}, g.phrase, strings.Split(g.names, "\n")...)
	}
	return sh
}

// admitted returns the accounts and API tokens that gain access because a slot no longer has a list of accounts. That change itself names nobody.
func admitted(s *state.State, changes []access.Change) (gains []access.Change) {
	for _, c := range changes {
		if c.Way != access.Accounts || c.From != "" || !slices.Contains(c.Members, access.All) {
			continue
		}
		for _, g := range s.BarredAccounts(c.Slot) {
			g.Barred = false
			gains = append(gains, access.Change{Grant: g})
		}
	}
	return gains
}

// describeOpening returns additional sentences for a client that is opened.
func describeOpening(s *state.State, open *commands.OpenClient) string {
	sentences := " It is open until it is closed."
	if open.Seconds > 0 {
		sentences = " It is open for " + model.PeriodWords(open.Period()) + "."
	}
	if s.Clients[open.Name].InDoubt() {
		sentences += " A restore or a forced recovery has closed it, and may have lost its revocation."
	}
	return sentences
}

// alsoTakes returns an additional sentence for those who get the code of a token, because a program that logs in can wrap keys.
func alsoTakes(s *state.State, c access.Change) string {
	switch getsCode := slices.Contains([]access.Way{access.Code, access.Custodians, access.App, access.AppManual}, c.Way); {
	case !getsCode || c.ViaEscrow:
		return ""
	case s.Slots[c.Slot].Domain.ID != "":
		return " Can also take a copy of each extractable key that the key domain does not protect."
	}
	return " Can also take a copy of each extractable key."
}

// sendsKeys reports whether a request is for putting keys on tokens that a slot already has.
func sendsKeys(a model.Approval) bool {
	return slices.Contains([]string{"sync.build", "sync.release", "keys.restore", "backup.restore", "escrow.recover"}, a.Act)
}

// Prepend adds a section before the others.
func (o *ApprovalPreview) Prepend(first Section) {
	o.Sections = slices.Insert(o.Sections, 0, first)
	o.Summary = o.summary()
}

// summary names the first holder that gains access.
func (o ApprovalPreview) summary() string {
	lines := 0
	for _, sec := range o.Sections {
		lines += len(sec.Lines)
	}
	switch lines {
	case 0:
		return "Nobody is added"
	case 1:
		return o.Sections[0].Lines[0].Who
	}
	return fmt.Sprintf("%s, and %d more", o.Sections[0].Lines[0].Who, lines-1)
}

// keysInSentence returns the words for the keys of a change in its sentence.
func keysInSentence(s *state.State, c access.Change, label func(access.Change) string) string {
	switch {
	case c.Way == access.Extractable && c.Key != "":
		return label(c)
	case c.Way == access.Extractable:
		var names []string
		for _, fp := range c.Keys {
			key := s.LastKnown(c.Slot, "", fp)
			names = append(names, cmp.Or(key.Label, key.ID, fp))
		}
		slices.Sort(names)
		return text.Plural(len(names), "key") + " (" + text.Some(names, maxNames) + ")"
	case c.Key != "":
		return "the key"
	}
	return manyKeys
}

// describeChange returns the phrase for a change, with what it replaces.
func describeChange(c access.Change, keys string) (phrase, []string) {
	w := keyTraits{keys: keys}
	if c.Way == access.Copy && c.Was != nil { // the same for all receivers, unlike the whole list of senders
		c.Members = slices.DeleteFunc(slices.Clone(c.Members), func(node string) bool { return slices.Contains(c.Was.Members, node) })
		c.Was = nil
	}

	if c.Way == access.ImportKey {
		c.Slot = cmp.Or(c.From, c.Slot) // the sentence is about the token with the import key
	}

	p, names := w.describe(c.Grant)
	if c.Way == access.Use { // the others stay allowed
		p.who = "Additional purposes: %s"
		p.how = "Keyferry has refused these purposes of " + w.keys + " so far."
	}
	if c.Was == nil || c.Was.Barred || (c.Was.Removed && !c.Removed) {
		return p, names
	}

	was, wasNames := w.describe(*c.Was)
	switch who := strings.Replace(was.who, "%s", some(wasNames, was.noun), 1); {
	case was.who != p.who || !slices.Equal(wasNames, names):
		p.before = who + "."
	case was.how != p.how:
		p.before = was.how
	default:
		p.before = "The same, with another secret or other settings."
	}

	return p, names
}

// whichKeys says which keys a change is about. The label "" stands for the slots that are created later.
func whichKeys(s *state.State, slots []string, key, from string, several bool) string {
	later := slices.Contains(slots, "")
	slots = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(slots))), func(label string) bool { return label == "" })
	all := later
	for label := range s.Slots {
		all = all && slices.Contains(slots, label)
	}

	where := "slot " + text.And(slots)
	switch {
	case all:
		where = "all slots"
	case later:
		where = text.And(append(slots, "new slots"))
	case len(slots) > 1:
		where = "slots " + text.And(slots)
	}

	noun := "Key"
	if several {
		noun = "Keys"
	}

	switch {
	case key != "" && from != "":
		return fmt.Sprintf("%s %s from slot %s, in %s", noun, key, from, where)
	case key != "":
		return fmt.Sprintf("%s %s in %s", noun, key, where)
	case slices.Equal(slots, []string{from}):
		return "Keys that come back to " + where
	case from != "":
		return fmt.Sprintf("Keys from slot %s, in %s", from, where)
	}

	return "Keys in " + where
}

// keyLabels returns a function that names the key of a change.
func keyLabels(s *state.State, cmd commands.Command) func(access.Change) string {
	var named []model.ActKey
	if act, ok := cmd.(*commands.BeginAct); ok {
		named = act.Keys.Items()
	}
	return func(c access.Change) string {
		label := s.Escrow.Keys[c.Key].Label
		if c.Way == access.Export {
			label = s.LastKnown(c.Slot, "", c.Key).Label
		}
		if i := slices.IndexFunc(named, func(k model.ActKey) bool { return k.Fingerprint == c.Key }); i >= 0 {
			label = cmp.Or(named[i].Label, label)
		}
		return cmp.Or(label, fmt.Sprintf("%.16s", c.Key))
	}
}
