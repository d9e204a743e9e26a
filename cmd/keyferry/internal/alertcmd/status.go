package alertcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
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

	Elsewhere []situation.Problem `json:"problems_of_other_nodes"` // those that only other nodes can detect, such as a stopped module
	Overview  *figures.Lines      `json:"overview,omitempty"`      // the verdict and the figures, as WebConf shows them
	Readiness *readiness.Report   `json:"readiness,omitempty"`     // never counts for --check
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

// StatusCommand returns "keyferry status".
func StatusCommand(a *base.App) *cobra.Command {
	var check bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the state of this node and its cluster, with problems and what to do",
		Long: `Show the state of this node and its cluster, with problems and what to do. On an offline machine,
it shows the steps of the next ceremony, and whether you can switch the machine off.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			s, err := api.GetStatus.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}

			out := statusOutput{s, s.Cluster, s.WebConf, s.Fingerprint, s.Leader, s.Role, problemsElsewhere(c.Context(), a, s), nil, nil}
			if s.Member && s.Removed.IsZero() {
				out.Overview = a.Overview(c.Context())
			}
			if out.Overview != nil && !s.Rehearsal {
				out.Readiness = readinessOf(c.Context(), a)
			}

			err = a.Print(out, func(row func(...any)) {
				statusTable(s, out.Overview, row)
				for _, p := range out.Elsewhere {
					row(base.SeverityWord(p)+" on "+p.Node, p.Text+" "+p.Remedy)
				}
				readinessRow(out.Readiness, row)
			})
			if err != nil || !check {
				return err
			}
			return checkStatus(s)
		},
	}
	c.Flags().BoolVar(&check, "check", false, "exit with status 3 if this node reports an urgent problem or a warning, or takes part in no cluster; "+
		`"keyferry alerts --check" covers all nodes`)
	return c
}

// problemsElsewhere returns the problems that other nodes report of themselves, and that the status of this node lacks.
func problemsElsewhere(ctx context.Context, a *base.App, s api.Status) []situation.Problem {
	list := []situation.Problem{}
	if len(s.Nodes) < 2 {
		return list
	}

	alerts, err := api.ListAlerts.Call(ctx, a.Client(), api.None{})
	if err != nil {
		a.Note("Warning: the problems of other nodes cannot be listed: " + err.Error())
	}

	for _, p := range alerts {
		known := slices.ContainsFunc(s.Problems, func(own situation.Problem) bool { return own.ID == p.ID })
		if !known && p.Node != "" && p.Node != s.Node {
			list = append(list, p)
		}
	}
	return list
}

// readinessOf returns nil if the node does not give its readiness.
func readinessOf(ctx context.Context, a *base.App) *readiness.Report {
	r, err := api.GetReadiness.Call(ctx, a.Client(), api.None{})
	if err != nil {
		a.Note("Warning: the readiness of the cluster cannot be read: " + err.Error())
		return nil
	}
	return &r
}

func readinessRow(r *readiness.Report, row func(...any)) {
	switch {
	case r == nil:
	case r.Open > 0:
		row("Readiness", r.Summary()+`. "keyferry readiness" lists them.`)
	default:
		row("Readiness", r.Summary()+".")
	}
}

// checkStatus fails unless the node is a member without problems. Notes do not count.
func checkStatus(s api.Status) error {
	switch {
	case !s.Member:
		return base.WithStatus(base.ExitNo, errors.New("this node does not take part in a cluster"))
	case slices.ContainsFunc(s.Problems, needsAttention):
		return base.WithStatus(base.ExitNo, errors.New("this node reports a problem"))
	}
	return nil
}

func statusTable(s api.Status, overview *figures.Lines, row func(...any)) {
	if s.Rehearsal {
		row("Rehearsal", `this is not the real cluster. "keyferry cluster rehearsal" shows the result, and how to erase it`)
	}
	row("Node", s.Node+" ("+s.Version+")")
	row("Uptime", words.Span(time.Duration(s.Uptime*float64(time.Second))))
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
	memberTable(s, overview, row)
}

// memberTable prints what only a member of a cluster knows.
func memberTable(s api.Status, overview *figures.Lines, row func(...any)) {
	name := s.Cluster.Name
	if s.Ceremony != nil {
		name += ", an offline machine"
	}
	row("Cluster", name)
	row("WebConf", s.WebConf)
	if s.Console.Serves(time.Now()) && s.Fingerprint != "" {
		row("TLS fingerprint", s.Fingerprint+" (of the node's own certificate, not of the WebConf certificate)")
	} else {
		row("TLS fingerprint", s.Fingerprint)
	}

	if s.Ceremony == nil {
		nodesTable(s, row)
	}
	row("Slots here", fmt.Sprintf("%d of %d active", s.Slots.Active, s.Slots.Total))
	figuresTable(s, overview, row)

	for _, p := range s.Problems {
		row(base.SeverityWord(p), p.Text+" "+p.Remedy)
	}
}

// figuresTable prints what the overview of WebConf shows, in its words. overview is nil if the node does not give them.
func figuresTable(s api.Status, overview *figures.Lines, row func(...any)) {
	switch {
	case overview == nil:
		row("Keys", base.Count(s.Keys.Keys, "key"))
		if s.Ceremony != nil {
			ceremonyTable(*s.Ceremony, row)
		}
	case s.Ceremony != nil:
		ceremony := *s.Ceremony
		ceremony.Summary = overview.Verdict.Text // which also considers the alerts
		row("Keys", overview.Keys.Text)
		ceremonyTable(ceremony, row)
	default:
		row("Nodes", overview.Nodes.Text)
		row("Slots", overview.Slots.Text)
		row("Keys", overview.Keys.Text)
		row("Backups", overview.Backups.Text)
		row("Summary", overview.Verdict.Text)
	}
}

func nodesTable(s api.Status, row func(...any)) {
	if s.Left != nil {
		row("Left behind", fmt.Sprintf("%s was forced to continue without this node, %s", s.Left.Node, base.Ago(s.Left.Time)))
	}
	row("Votes", votesText(s))
	row("Leader", base.OrDash(s.Leader)+map[bool]string{false: " (no majority: nothing can be changed)"}[s.Quorum])
	for _, n := range s.Nodes {
		row("Node "+n.Name, base.NodeSummary(s, n))
	}
}
