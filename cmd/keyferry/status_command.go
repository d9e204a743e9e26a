package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

// statusOutput is the JSON of "keyferry status". It also has the empty fields that the API omits.
type statusOutput struct {
	api.Status
	Cluster     api.ClusterName `json:"cluster"`
	WebConf     string          `json:"webconf"`
	Fingerprint string          `json:"fingerprint"`
	Leader      string          `json:"leader"`
	Role        string          `json:"role"`
}

// votesText says what the loss of a node means.
func votesText(s api.Status) string {
	if !s.Removed.IsZero() {
		return "not known, because this node is no longer a member"
	}
	var voters []string
	answers := map[string]bool{}
	for _, n := range s.Nodes {
		if n.Voter {
			voters = append(voters, n.Name)
		}
		answers[n.Name] = n.Answers && !n.Blocked
	}
	return coverage.CountVotes(voters, func(name string) bool { return answers[name] }).Describe(s.Quorum)
}

// clockText describes a clock as the page Cluster does.
func clockText(c api.NodeClock) string {
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	n := acts.Clock{Known: true, Ahead: seconds(c.Ahead), Within: seconds(c.Within)}
	switch {
	case c.Past:
		return "clock " + n.String() + ", which is too far off"
	case n.Agrees():
		return "clock in sync"
	}
	return "clock " + n.String()
}

func (a *app) statusCommand() *cobra.Command {
	var check bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the state of this node and its cluster, with problems and what to do",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			s, err := api.GetStatus.Call(c.Context(), a.client(), api.None{})
			out := statusOutput{s, s.Cluster, s.WebConf, s.Fingerprint, s.Leader, s.Role}
			if err := a.show(out, err, func(row func(...any)) { statusTable(s, a.keysIfUnknown(c.Context(), s), row) }); err != nil || !check {
				return err
			}
			return checkStatus(s)
		},
	}
	c.Flags().BoolVar(&check, "check", false, "exit with status 3 if there is a problem")
	return c
}

// checkStatus fails unless the node is a member without problems. Notes do not count.
func checkStatus(s api.Status) error {
	switch {
	case !s.Member:
		return &exitError{exitNo, errors.New("this node does not take part in a cluster")}
	case slices.ContainsFunc(s.Problems, needsAttention):
		return &exitError{exitNo, errors.New("this node reports a problem")}
	}
	return nil
}

// keysIfUnknown returns the keys if a node is offline or a slot is closed. The status then lacks the number of nodes that have them.
func (a *app) keysIfUnknown(ctx context.Context, s api.Status) []coverage.KeyCoverage {
	if s.Keys.Unknown == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // the status is needed most when an HSM hangs
	defer cancel()
	keys, _ := api.ListKeys.Call(ctx, a.client(), api.ListKeysRequest{}) // without them, the status has its own counts
	return keys
}

func statusTable(s api.Status, keys []coverage.KeyCoverage, row func(...any)) {
	row("Node", s.Node+" ("+s.Version+")")
	if s.Uptime > 0 { // a daemon of an older version does not report it
		row("Uptime", words.Span(time.Duration(s.Uptime*float64(time.Second))))
	}
	if s.Sealing.Sealed != "" {
		row("Sealed", s.Sealing.Sealed)
		row("", "all slots are closed, and this node does not take part in the cluster. Run \"keyferry unseal\"")
		return
	}
	row("Authentication codes", "encrypted with "+s.Sealing.Where)
	if c := s.Console.Certificate; s.Console.Serves(time.Now()) {
		row("WebConf certificate", fmt.Sprintf("for %s, until %s, fingerprint %s", strings.Join(c.Names, ", "),
			c.Expires.UTC().Format("2006-01-02 15:04 UTC"), c.Fingerprint))
	}
	if e := s.Console.Refused; e != nil && !s.Member { // a member lists it as a problem
		row("WebConf certificate", e.Error())
	}
	if !s.Member {
		row("Cluster", "none. To set up this node in a browser, run \"keyferry setup-code\". Or run \"keyferry init\" on the first node, "+
			"and \"keyferry join\" on all others")
		return
	}
	memberTable(s, keys, row)
}

// memberTable prints what only a member of a cluster knows.
func memberTable(s api.Status, keys []coverage.KeyCoverage, row func(...any)) {
	row("Cluster", s.Cluster.Name)
	row("WebConf", s.WebConf)
	row("TLS fingerprint", s.Fingerprint)
	if s.Left != nil {
		row("Left behind", fmt.Sprintf("%s was forced to continue without this node, %s", s.Left.Node, ago(s.Left.Time)))
	}
	row("Votes", votesText(s))
	row("Leader", orDash(s.Leader)+map[bool]string{false: " (no majority: nothing can be changed)"}[s.Quorum])
	for _, n := range s.Nodes {
		row("Node "+n.Name, nodeSummary(s, n))
	}
	row("Slots here", fmt.Sprintf("%d of %d active", s.Slots.Active, s.Slots.Total))
	row("Keys", keysText(s.Keys, keys))
	for _, p := range s.Problems {
		row(severityWord(p), p.Text+" "+p.Remedy)
	}
}

func severityWord(p situation.Problem) string {
	return cmp.Or(map[string]string{situation.Bad: "Problem", situation.Warn: "Warning"}[p.Severity], "Note")
}

// keysText says on how many nodes the keys are. keys is their list, if it was needed and could be read.
func keysText(s coverage.Summary, keys []coverage.KeyCoverage) string {
	type spread struct{ has, of int }
	counts := map[spread]int{}
	for _, k := range keys {
		var on spread
		for _, p := range k.Nodes {
			if p != coverage.LeftOut {
				on.of++
			}
			if p == coverage.Present {
				on.has++
			}
		}
		counts[on]++
	}
	var parts []string
	for _, on := range slices.SortedFunc(maps.Keys(counts), func(a, b spread) int { return cmp.Or(b.has-a.has, b.of-a.of) }) {
		parts = append(parts, fmt.Sprintf("%s on %d of %s", count(counts[on], "key"), on.has, count(on.of, "node")))
	}
	text := strings.Join(parts, ", ")
	add := func(n int, what string) {
		if n > 0 {
			text += fmt.Sprintf("; %d %s", n, what)
		}
	}
	if len(keys) == 0 {
		text = fmt.Sprintf("%d, of which %d on every node", s.Keys, s.Everywhere)
		add(s.Unknown, "unknown")
	}
	add(s.Incomplete, "incomplete")
	add(s.Stuck, "cannot be copied")
	add(s.Accepted, "accepted as they are")
	return text
}
