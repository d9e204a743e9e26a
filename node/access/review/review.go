// Package review tells a person the consequences of an action before it runs. See DESIGN.md.
package review

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// A Kind is a kind of consequence.
type Kind string

// Kinds of consequences.
const (
	Access   Kind = "access"   // Somebody gains access to keys.
	Programs Kind = "programs" // A program stops working.
	Keys     Kind = "keys"     // Keys lose a copy or a backup.
	Final    Kind = "final"    // Something cannot be undone.
	Next     Kind = "next"     // A step follows. This alone needs no confirmation.
)

var titles = []struct {
	kind  Kind
	title string
}{{Access, "Who gains access"}, {Programs, "Programs that stop"}, {Keys, "Copies and backups"}, {Final, "What is final"}, {Next, "What follows"}}

// A Review lists the consequences of an action.
type Review struct {
	Action       string        `json:"action,omitempty"`  // its name in the audit log; empty if there is nothing to do
	Warning      string        `json:"warning,omitempty"` // a protection that it undoes, or a loss
	Consequences []Consequence `json:"consequences"`
	Slots        []string      `json:"slots,omitempty"`   // to which somebody gains access
	Loss         string        `json:"loss,omitempty"`    // the ID that the action needs as accept_loss
	Confirm      []string      `json:"confirm,omitempty"` // fields of the request that must be true, unless it has the digest
	Digest       string        `json:"digest,omitempty"`  // changes with the consequences; a call with it as reviewed has exactly these

	ByLink bool `json:"by_link,omitempty"` // the action is "account.reset", and gives a link for the company login in place of a password

	// Explicit says that a script should not go on without a confirmation either, because the action bypasses the custodians of a key,
	// or leaves CA keys to a known authentication code.
	Explicit bool `json:"explicit,omitempty"`

	// Finding says that the action would not give the result that it is for, such as a client that can use the keys that it names.
	Finding bool `json:"finding,omitempty"`
}

// A Consequence is one effect of an action.
type Consequence struct {
	Kind    Kind   `json:"kind"`
	Subject string `json:"subject"` // whom or what it affects
	Text    string `json:"text"`
}

// Asks reports whether a person has to confirm the review.
func (r Review) Asks() bool { return r.Warning != "" || r.Has(Access, Programs, Keys, Final) }

// Has reports whether the review has a consequence of one of the kinds.
func (r Review) Has(kinds ...Kind) bool {
	return slices.ContainsFunc(r.Consequences, func(c Consequence) bool { return slices.Contains(kinds, c.Kind) })
}

// Paragraph returns what a person has to confirm as one paragraph, for a refusal.
func (r Review) Paragraph() string {
	sentences := []string{r.Warning}
	for _, c := range r.Consequences {
		if c.Kind != Next {
			sentences = append(sentences, c.Subject+": "+c.Text)
		}
	}
	return strings.TrimSpace(strings.Join(sentences, " "))
}

// Sections groups the consequences by kind.
func (r Review) Sections() (list []explain.Section) {
	for _, t := range titles {
		section := explain.Section{Title: t.title}
		for _, c := range r.Consequences {
			if c.Kind == t.kind {
				section.Lines = append(section.Lines, explain.Line{Who: c.Subject, How: c.Text})
			}
		}
		if len(section.Lines) > 0 {
			list = append(list, section)
		}
	}
	return list
}

// A comparison derives a Review from a preview. It names only what Before has, since the actor may not see the rest.
type comparison struct {
	state.Preview
	now     time.Time
	peers   Peers
	offline []string
	local   []local.Consequence
	later   []comparison // of the further commands of the request
	review  Review
	shown   []string // the input of the digest
}

func (c *comparison) run() Review {
	c.review = Review{Action: c.Act, ByLink: ResetsByLink(c.Command), Consequences: []Consequence{}}
	c.compareAccess()
	c.comparePolicies("", c.Before.Policies, c.After.Policies)
	c.warnOfGapsInSets()
	c.noteNodePolicy()
	for _, label := range sorted(c.Before.Slots) {
		c.compareSlot(label)
	}

	c.compareHiddenSlots()
	c.compareBackups()
	c.compareOffline()
	c.compareOfficers()
	c.listLastOfficers()
	c.compareAPITokens()
	c.listLapses()
	c.compareKnownCodes()
	c.compareRecords()
	c.listUncopied()
	c.describeAction()
	c.compareCluster()
	c.compareCRLs()
	c.listEndingCRLs()
	c.listEndingImportKeys()
	c.listLocal()
	c.listLosses()
	c.listRemovals()
	c.listNodesLeftOut()
	c.listLater()
	if c.declaresTheft() {
		c.shown = []string{c.Detail}
	}

	c.review.Digest = fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q", c.Act, c.review.Slots, c.shown)))
	return c.review
}

func (c *comparison) compareSlot(label string) {
	c.compareApplications(label)
	c.compareApplicationKeys(label)
	c.compareClients(label)
	c.listNewCodes(label)
	c.listCodesToEnter(label)
	c.compareSharedTokens(label)
	c.compareCustodians(label)
	c.compareWithEscrow(label)
	c.compareCopies(label)
	c.compareUnlisted(label)
	c.compareSettings(label)
	c.compareIsolation(label)
	c.compareSync(label)
	c.compareSealing(label)
}

// hiddenEffects says what a kind of consequence means for slots that the actor does not see.
var hiddenEffects = []Consequence{
	{Kind: Programs, Text: "Programs that use them stop."},
	{Kind: Keys, Text: "Their keys lose copies or backups."},
	{Kind: Final, Text: "The action changes them in a way that cannot be undone."},
}

// compareHiddenSlots says which kinds of consequences the action has in slots that the actor does not see. It names nothing in them.
func (c *comparison) compareHiddenSlots() {
	whole := comparison{Preview: c.Preview, now: c.now, peers: c.peers, offline: c.offline}
	whole.Before = c.Before.Whole()
	for _, label := range sorted(whole.Before.Slots) {
		if _, visible := c.Before.Slots[label]; !visible {
			whole.compareSlot(label)
			whole.compareStoredBackups(label)
		}
	}

	for _, effect := range hiddenEffects {
		if whole.review.Has(effect.Kind) {
			c.add(effect.Kind, "Slots that you do not see", "%s", effect.Text)
		}
	}
}

// listLater adds what the further commands of the request do, without repeating a consequence.
func (c *comparison) listLater() {
	for _, step := range c.later {
		r := step.run()
		for _, next := range r.Consequences {
			if !slices.Contains(c.review.Consequences, next) {
				c.review.Consequences = append(c.review.Consequences, next)
			}
		}

		c.warn(r.Warning)
		c.review.Slots = slices.Compact(slices.Sorted(slices.Values(append(c.review.Slots, r.Slots...))))
		c.shown = append(c.shown, r.Digest)
	}
}

// listLocal lists the consequences that only the acting node knows.
func (c *comparison) listLocal() {
	for _, k := range c.local {
		sentences := strings.TrimRight(k.Text, ".")
		if k.Kind == local.Warning {
			c.warn(sentences + ".")
		} else {
			c.add(Kind(k.Kind), k.Subject, "%s.", sentences)
		}

		c.review.Finding = c.review.Finding || k.Finding
		if k.Field != "" && !k.Confirmed && !slices.Contains(c.review.Confirm, k.Field) {
			c.review.Confirm = append(c.review.Confirm, k.Field)
		}
	}
}

// A fleeting text names what changes all the time without mattering: the keys that a slot happens to have, or the newest backup. The digest
// leaves it out, or an action on a busy slot could never be confirmed. Keys that are lost or sealed must also be in a text that is not
// fleeting, or in the ID of a loss.
type fleeting string

// add lists a consequence. A confirmation is bound to its whole text, except for fleeting arguments.
func (c *comparison) add(kind Kind, subject, format string, args ...any) {
	c.review.Consequences = append(c.review.Consequences, Consequence{kind, subject, fmt.Sprintf(format, args...)})
	if kind == Next {
		return
	}

	c.shown = append(c.shown, string(kind), subject, format)
	for _, arg := range args {
		if _, skip := arg.(fleeting); !skip {
			c.shown = append(c.shown, fmt.Sprint(arg))
		}
	}
}

// warn adds to the warning what it does not say yet.
func (c *comparison) warn(sentences string) {
	if !strings.Contains(c.review.Warning, sentences) {
		c.review.Warning = strings.TrimSpace(c.review.Warning + " " + sentences)
		c.shown = append(c.shown, sentences)
	}
}

// maxNames limits the names in a sentence.
const maxNames = 6

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
