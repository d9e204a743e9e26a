// Package search finds pages and objects in the console by text.
package search

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/guides"
	"github.com/keyferry/keyferry/webconf/guides/fulltext"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
)

const (
	// maxHits limits the hits of each kind.
	maxHits  = 5
	maxPages = 20
)

// A Hit is one search result.
type Hit struct {
	Title, Note, Path string
	Time              time.Time       // of an audit entry
	Excerpt           []fulltext.Span // of a guide
}

// A Group holds the first hits of one kind.
type Group struct {
	Title string
	Hits  []Hit
	All   string // the path of a list with the others; empty if there are none
}

// A Page is a page of the menu or a task that the user may open.
type Page struct {
	Hit
	Words string // additional search terms
	Of    string // the slot or key of a task, which narrows a search but is not enough to find it
}

// Find returns the groups that have hits. They show what any user with model.MayView can see, and the given pages.
func Find(s *situation.Situation, q query.Query, pages []Page) ([]Group, error) {
	if err := fulltext.CheckQuery(q.Text); err != nil {
		return nil, err
	}
	if q.Text == "" {
		return nil, nil
	}

	state := s.State
	text := url.QueryEscape(q.Text)
	groups := []Group{
		group("Pages", "", pageHits(q, pages)),
		group("Keys", "/keys?text="+text, keyHits(s, q)),
		group("Vanished keys", "", vanishedHits(state, q)),
		group("Certificates", "/certificates?text="+text, certificateHits(s, q)),
		group("Slots", "/slots", named(q, state.Slots, func(label string, slot model.Slot) Hit { return Hit{Title: slot.Title(), Path: paths.Slot(label)} })),
		group("Nodes", "/cluster", named(q, state.Nodes, func(name string, n model.Node) Hit { return Hit{Title: name, Note: n.WebURL, Path: paths.Node(name)} })),
		group("People", "/people", named(q, state.Accounts, func(name string, a model.Account) Hit {
			return Hit{Title: name, Note: a.FullName, Path: paths.Person(name)}
		})),
		group("Applications", "/applications", named(q, state.Apps, func(name string, _ model.App) Hit { return Hit{Title: name, Path: paths.Application(name)} })),
		group("Clients", "/signing-clients", named(q, state.Clients, func(name string, _ model.Client) Hit {
			return Hit{Title: name, Path: paths.SigningClient(name)}
		})),
		group("Audit log", "/audit?text="+text, auditHits(state, q)),
		group("Guides", guides.Root+"?q="+text, guideHits(q)), // last, because one word in common is enough
	}

	return slices.DeleteFunc(groups, func(g Group) bool { return len(g.Hits) == 0 }), nil
}

// group shortens hits if there is a list with all of them.
func group(title, all string, hits []Hit) Group {
	if all == "" || len(hits) <= maxHits {
		return Group{Title: title, Hits: hits}
	}
	return Group{title, hits[:maxHits], all}
}

func named[T any](q query.Query, things map[string]T, describe func(string, T) Hit) (hits []Hit) {
	for _, name := range slices.Sorted(maps.Keys(things)) {
		if h := describe(name, things[name]); q.In(name + " " + h.Title + " " + h.Note) {
			hits = append(hits, h)
		}
	}
	return hits
}

// fillers are the words of a question that say nothing about its task.
var fillers = strings.Fields("a an the my of for to how do i can where is")

func pageHits(q query.Query, pages []Page) (hits []Hit) {
	var terms []string
	for word := range strings.FieldsSeq(strings.ToLower(strings.Trim(q.Text, `?"`))) {
		if !slices.Contains(fillers, word) {
			terms = append(terms, cmp.Or(strings.TrimSuffix(word, "s"), word))
		}
	}

	for _, p := range pages {
		task := strings.ToLower(p.Title + " " + p.Words)
		of := strings.ToLower(p.Of)
		inTask := func(term string) bool { return strings.Contains(task, term) }
		absent := func(term string) bool { return !inTask(term) && !strings.Contains(of, term) }
		if len(hits) < maxPages && slices.ContainsFunc(terms, inTask) && !slices.ContainsFunc(terms, absent) {
			hits = append(hits, Hit{Title: strings.TrimSpace(p.Title + " " + p.Of), Note: p.Note, Path: p.Path})
		}
	}

	return hits
}

// keyHits lists exact matches of the label first.
func keyHits(s *situation.Situation, q query.Query) (hits []Hit) {
	list := keylist.Select(s, situation.KeyFilter{Text: q.Text})
	for _, exact := range []bool{true, false} {
		for _, k := range list.Keys {
			if len(hits) > maxHits || strings.EqualFold(k.Key.Label, q.Text) != exact {
				continue
			}
			note := k.Key.Type + " in slot " + k.Slot
			if b := list.Certified(k.KeyCoverage).Current(); b != nil {
				note += " · " + b.Subject
			}
			hits = append(hits, Hit{Title: situation.KeyName(k.Key), Note: note, Path: paths.Key(k.Slot, k.Key.Fingerprint)})
		}
	}

	return hits
}

func vanishedHits(s *state.State, q query.Query) (hits []Hit) {
	for _, v := range s.VanishedKeys() {
		if k := v.Key; len(hits) < maxHits && q.In(k.Label+" "+k.ID+" "+k.Fingerprint) {
			hits = append(hits, Hit{Title: cmp.Or(k.Label, k.ID), Note: k.Type + " of slot " + v.Slot, Path: paths.Key(v.Slot, k.Fingerprint)})
		}
	}
	return hits
}

// certificateHits lists the certificates that are in force first.
func certificateHits(s *situation.Situation, q query.Query) (hits []Hit) {
	list := register.Of(s).Select(register.Filter{Text: q.Text})
	list = slices.DeleteFunc(list, func(c *register.Certificate) bool { return c.Name == "" }) // their keys are among the hits
	slices.SortStableFunc(list, register.ByExpiry)

	for _, c := range list[:min(len(list), maxHits+1)] {
		note := c.State.Word() + " · In slot " + c.Slot
		if c.Kind == register.Signed {
			note = c.State.Word() + " · Signed in slot " + c.Slot
		}
		hits = append(hits, Hit{Title: c.Name, Note: note, Path: c.ListPath()})
	}
	return hits
}

func guideHits(q query.Query) (hits []Hit) {
	for _, h := range guides.SearchIndex().Search(q.Text).Hits {
		hits = append(hits, Hit{Title: h.Title, Path: h.Path, Excerpt: h.Excerpt})
	}
	return hits
}

func auditHits(s *state.State, q query.Query) (hits []Hit) {
	f := auditlog.Filter{Text: q.Text}.In(s)
	for _, e := range auditlog.Last(s, maxHits+1, func(e model.Entry) bool { return f.Matches(e, "") }) {
		note := fmt.Sprintf("By %s on %s", words.ByWord(e.Actor.String()), e.Node)
		if e.Result != model.Done {
			note += ": " + e.Result
		}
		hits = append(hits, Hit{Title: words.ActWord(e.Act), Note: note, Path: paths.AuditEntry(e.Seq), Time: e.Time})
	}
	return hits
}
