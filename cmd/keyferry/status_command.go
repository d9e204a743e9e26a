package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/webcert"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
	"github.com/spf13/cobra"
)

// A status is what the daemon says of itself and its cluster.
type status struct {
	Node    string  `json:"node"`
	Version string  `json:"version"`
	Uptime  float64 `json:"uptime_seconds"`
	Member  bool    `json:"member"`
	Cluster struct {
		ID   string `json:"id"`
		Name string `json:"name"`
	} `json:"cluster"`
	WebConf     string         `json:"webconf"`
	Fingerprint string         `json:"fingerprint"`
	Reloaded    node.Reloaded  `json:"last_reload,omitzero"`
	Console     webcert.Status `json:"console_certificate,omitzero"`
	Quorum      bool           `json:"quorum"`
	Leader      string         `json:"leader"`
	Role        string         `json:"role"`
	Nodes       []struct {
		Name    string  `json:"name"`
		Status  string  `json:"status"`
		Answers bool    `json:"answers"`
		WebConf string  `json:"webconf"`
		Version string  `json:"version"`
		Older   bool    `json:"older,omitempty"`
		Voter   bool    `json:"voter"`
		Uptime  float64 `json:"uptime_seconds,omitempty"`
		Clock   *clock  `json:"clock,omitempty"`
	} `json:"nodes"`
	Left  *node.LeftBehind `json:"left,omitempty"`
	Slots struct {
		Active int `json:"active"`
		Total  int `json:"total"`
	} `json:"slots"`
	Keys     coverage.Summary    `json:"keys"`
	Sealing  nodekey.Sealing     `json:"sealing"`
	Problems []situation.Problem `json:"problems"`
}

// votes says what the loss of a node means.
func (s status) votes() string {
	var voters []string
	answers := map[string]bool{}
	for _, n := range s.Nodes {
		if n.Voter {
			voters = append(voters, n.Name)
		}
		answers[n.Name] = n.Answers
	}
	return coverage.CountVotes(voters, func(name string) bool { return answers[name] }).String()
}

// A clock is how far that of another node is ahead, in seconds.
type clock struct {
	Ahead  float64 `json:"ahead"`
	Within float64 `json:"within"` // the true difference is no further away than that
	Past   bool    `json:"past_limit"`
}

// words are those of the page Cluster.
func (c clock) words() string {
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
	return a.dataFlag(&cobra.Command{
		Use:   "status",
		Short: "Show the state of this node and its cluster, with problems and what to do",
		Args:  cobra.NoArgs,
		RunE:  list(a, at("/status"), statusTable),
	})
}

func statusTable(s status, row func(...any)) {
	row("Node", s.Node+" ("+s.Version+")")
	if s.Uptime > 0 { // a daemon of an older version does not report it
		row("Uptime", words.Span(time.Duration(s.Uptime*float64(time.Second))))
	}
	if s.Sealing.Sealed != "" {
		row("Sealed", s.Sealing.Sealed)
		row("", "all slots are closed, and this node does not take part in the cluster. Run \"keyferry unseal\"")
		return
	}
	row("Stored codes", "encrypted with "+s.Sealing.Where)
	if c := s.Console.Certificate; s.Console.Serves(time.Now()) {
		row("Console certificate", fmt.Sprintf("for %s, until %s, fingerprint %s", strings.Join(c.Names, ", "), c.Expires.UTC().Format("2006-01-02 15:04 UTC"), c.Fingerprint))
	}
	if e := s.Console.Refused; e != nil && !s.Member { // a member lists it as a problem
		row("Console certificate", e.Error())
	}
	if !s.Member {
		row("Cluster", "none. To set up this node in a browser, run \"keyferry first-code\". Or run \"keyferry init\" on the first node, and \"keyferry join\" on all others")
		return
	}
	memberTable(s, row)
}

// memberTable prints what only a member of a cluster knows.
func memberTable(s status, row func(...any)) {
	row("Cluster", s.Cluster.Name)
	row("WebConf", s.WebConf)
	row("TLS fingerprint", s.Fingerprint)
	if s.Left != nil {
		row("Left behind", fmt.Sprintf("%s was forced to continue without this node, %s", s.Left.Node, ago(s.Left.Time)))
	}
	row("Votes", s.votes())
	row("Leader", orDash(s.Leader)+map[bool]string{false: " (no majority: nothing can be changed)"}[s.Quorum])
	for _, n := range s.Nodes {
		clock := ""
		if n.Clock != nil && n.Answers && n.Name != s.Node {
			clock = ", " + n.Clock.words()
		}
		vote := ""
		if !n.Voter && n.Status == string(cluster.Connected) {
			vote = ", no vote"
		}
		program := ""
		if n.Older {
			program = ", to be upgraded from " + n.Version
		} else if n.Version != s.Version {
			program = ", runs " + n.Version
		}
		row("Node "+n.Name, n.Status+map[bool]string{true: ", online", false: ", offline"}[n.Answers]+vote+clock+program)
	}
	row("Slots here", fmt.Sprintf("%d of %d active", s.Slots.Active, s.Slots.Total))
	unknown := ""
	if s.Keys.Unknown > 0 {
		unknown = fmt.Sprintf("; %d unknown", s.Keys.Unknown)
	}
	if s.Keys.Incomplete > 0 {
		unknown += fmt.Sprintf("; %d incomplete", s.Keys.Incomplete)
	}
	if s.Keys.Stuck > 0 {
		unknown += fmt.Sprintf("; %d cannot be copied", s.Keys.Stuck)
	}
	if s.Keys.Accepted > 0 {
		unknown += fmt.Sprintf("; %d accepted as they are", s.Keys.Accepted)
	}
	row("Keys", fmt.Sprintf("%d, of which %d on every node", s.Keys.Keys, s.Keys.Everywhere)+unknown)
	for _, p := range s.Problems {
		row(cmp.Or(map[string]string{"bad": "Problem", "warn": "Warning"}[p.Severity], "Note"), p.Text+" "+p.Remedy)
	}
}
