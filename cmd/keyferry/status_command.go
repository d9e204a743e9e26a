package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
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
	var voters []string
	answers := map[string]bool{}
	for _, n := range s.Nodes {
		if n.Voter {
			voters = append(voters, n.Name)
		}
		answers[n.Name] = n.Answers && !n.Blocked
	}
	return coverage.CountVotes(voters, func(name string) bool { return answers[name] }).String()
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
	c := a.dataFlag(&cobra.Command{
		Use:   "status",
		Short: "Show the state of this node and its cluster, with problems and what to do",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			s, err := api.GetStatus.Call(c.Context(), a.client(), api.None{})
			out := statusOutput{s, s.Cluster, s.WebConf, s.Fingerprint, s.Leader, s.Role}
			if err := a.show(out, err, func(row func(...any)) { statusTable(s, row) }); err != nil || !check {
				return err
			}
			return checkStatus(s)
		},
	})
	c.Flags().BoolVar(&check, "check", false, "exit with status 3 if there is a problem")
	return c
}

// checkStatus fails unless the node is a member without problems. Notes do not count.
func checkStatus(s api.Status) error {
	switch {
	case !s.Member:
		return &exitError{3, errors.New("this node does not take part in a cluster")}
	case slices.ContainsFunc(s.Problems, func(p situation.Problem) bool { return p.Severity != situation.Info }):
		return &exitError{3, errors.New("this node reports a problem")}
	}
	return nil
}

func statusTable(s api.Status, row func(...any)) {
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
func memberTable(s api.Status, row func(...any)) {
	row("Cluster", s.Cluster.Name)
	row("WebConf", s.WebConf)
	row("TLS fingerprint", s.Fingerprint)
	if s.Left != nil {
		row("Left behind", fmt.Sprintf("%s was forced to continue without this node, %s", s.Left.Node, ago(s.Left.Time)))
	}
	row("Votes", votesText(s))
	row("Leader", orDash(s.Leader)+map[bool]string{false: " (no majority: nothing can be changed)"}[s.Quorum])
	for _, n := range s.Nodes {
		clock := ""
		if n.Clock != nil && n.Answers && n.Name != s.Node {
			clock = ", " + clockText(*n.Clock)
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
		reach := ", offline"
		if n.Blocked {
			reach = ", online but takes no changes"
		} else if n.Answers {
			reach = ", online"
		} else if n.Runs {
			reach = ", running but cut off"
		}
		row("Node "+n.Name, n.Status+reach+vote+clock+program)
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
		row(cmp.Or(map[string]string{situation.Bad: "Problem", situation.Warn: "Warning"}[p.Severity], "Note"), p.Text+" "+p.Remedy)
	}
}
