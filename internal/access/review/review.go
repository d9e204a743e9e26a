// Package review tells a person the consequences of an action before it runs. See DESIGN.md.
package review

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/access/explain"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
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
	Slots        []string      `json:"slots,omitempty"`  // to which somebody gains access
	Loss         string        `json:"loss,omitempty"`   // the ID that the action needs as accept_loss
	Digest       string        `json:"digest,omitempty"` // changes with the consequences, but not with the names and numbers of keys
}

// A Consequence is one effect of an action.
type Consequence struct {
	Kind    Kind   `json:"kind"`
	Subject string `json:"subject"` // whom or what it affects
	Text    string `json:"text"`
}

// Asks reports whether a person has to confirm the review, who has already confirmed some kinds of consequences.
func (r Review) Asks(confirmed ...Kind) bool {
	return r.Warning != "" || slices.ContainsFunc(r.Consequences, func(c Consequence) bool { return c.Kind != Next && !slices.Contains(confirmed, c.Kind) })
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
	fsm.Preview
	now     time.Time
	peers   Peers
	offline []string
	review  Review
	shown   []string // the input of the digest. It has no names of keys, or an action on a slot that keeps getting keys could never be confirmed
}

func (c *comparison) run() Review {
	c.review = Review{Action: c.Act, Consequences: []Consequence{}}
	c.compareAccess()
	c.comparePolicies("", c.Before.Policies, c.After.Policies)
	for _, label := range sorted(c.Before.Slots) {
		c.compareApplications(label)
		c.compareApplicationKeys(label)
		c.compareClients(label)
		c.compareWithEscrow(label)
		c.compareCopies(label)
		c.compareUnlisted(label)
		c.compareBackups(label)
		c.compareSettings(label)
	}

	c.compareOfficers()
	c.compareAPITokens()
	c.listUncopied()
	c.compareCluster()
	c.listLosses()
	c.listNodesLeftOut()
	c.review.Digest = fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q", c.review.Slots, c.shown)))
	return c.review
}

func (c *comparison) add(kind Kind, subject, format string, args ...any) {
	c.review.Consequences = append(c.review.Consequences, Consequence{kind, subject, fmt.Sprintf(format, args...)})
	if kind != Next {
		c.shown = append(c.shown, string(kind), subject, format)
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
