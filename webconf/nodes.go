package webconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backedup"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

type clusterView struct {
	Node        string
	Name        string
	Created     time.Time
	Nodes       []nodeRow
	Quorum      bool
	Votes       coverage.Votes
	Fingerprint string
	Ends        time.Time // of this node's TLS certificate
	FromFiles   bool      // the console has another one
	Invites     []inviteRow
	Invitation  *node.Invitation // just made, and shown once
	Waits       string           // for whose approval it waits
	OwnerEnds   time.Time
	Entering    []string // nodes that were let in a moment ago
	Watching    bool     // the page loads itself again, and has no forms that this would empty
}

// Older are the nodes that an upgrade has not come to yet.
func (v clusterView) Older() []string {
	var names []string
	for _, n := range v.Nodes {
		if n.Older {
			names = append(names, n.Name)
		}
	}
	return names
}

// Others tells whether there is a node to remove.
func (v clusterView) Others() bool { return len(v.Nodes) > 1 }

// Removable are the other nodes.
func (v clusterView) Removable() []string {
	var names []string
	for _, n := range v.Nodes {
		if !n.Here {
			names = append(names, n.Name)
		}
	}
	return names
}

// Life is how long the invitation is good once it is approved.
func (v clusterView) Life() string {
	return words.Span(time.Duration(v.Invitation.Seconds) * time.Second)
}

// A nodeRow is one node of the cluster.
type nodeRow struct {
	cluster.Node
	Here     bool
	Mark     words.Mark
	Role     string // leader, voter, standby
	Seen     acts.Seen
	Clock    string    // how far it is ahead of this node's, as far as is known
	ClockOff bool      // further than is allowed
	Ends     time.Time // of the identity certificate
	Active   int
	Slots    int
	Older    bool   // its program is older than that of other nodes
	HasOwner bool   // the owner key is on its admin token
	Entry    string // how far it is, where it is no full member yet

	Fallbacks []string // what brings back the keys that only it has
}

// An inviteRow is a one-time code that has not been used.
type inviteRow struct {
	Hash string
	cluster.Invite
}

func clusterPage(c *call) error {
	return showCluster(c, newForm("invite", map[string]string{"hours": "1"}), nil)
}

// entryTime is how long a new node may take until something is wrong: its HSM makes keys first, and a slow
// one takes a minute.
const entryTime = 10 * time.Minute

func showCluster(c *call, f *form, made *node.Invitation, waits ...string) error {
	v := newClusterView(c.look())
	v.Fingerprint, _ = c.m.Fingerprint() // without one there is no console
	v.FromFiles = c.look().Console.Serves(c.look().Now)
	v.Waits = strings.Join(waits, " ")
	v.Invitation, v.OwnerEnds = made, c.look().OwnerEnds
	p := page{Name: "cluster", Title: "Cluster " + v.Name, Nav: "/cluster", Form: f}
	if v.Watching = len(v.Entering) > 0 && c.Request().Method == get && c.QueryParam("still") == ""; v.Watching {
		p.Refresh = 3
	}
	p.Data = v
	return c.show(p)
}

func newClusterView(s *situation.Situation) clusterView {
	v := clusterView{Node: s.Node, Name: s.State.Cluster.Name, Created: s.State.Cluster.Created, Quorum: s.Status.Quorum,
		Votes: s.Votes(), Ends: s.CertificateEnds}
	alone := map[string]bool{} // so that the keys of most nodes need not be compared
	for _, k := range s.Coverage {
		if k.Alone || len(k.Holders) == 1 {
			for _, name := range k.Holders {
				alone[name] = true
			}
		}
	}
	for _, name := range s.Names() {
		r := newNodeRow(s, s.State.Nodes[name])
		if !r.Here && alone[name] {
			r.Fallbacks = backedup.Sentences(backedup.OnlyOn(s.State, name))
		}
		v.Nodes = append(v.Nodes, r)
		if r.Status != cluster.Connected && s.Now.Sub(r.Joined) < entryTime {
			v.Entering = append(v.Entering, name)
		}
	}
	for _, hash := range slices.Sorted(maps.Keys(s.State.Invites)) {
		if i := s.State.Invites[hash]; i.Used == "" && s.Now.Before(i.Expires) {
			v.Invites = append(v.Invites, inviteRow{hash, i})
		}
	}
	slices.SortStableFunc(v.Invites, func(a, b inviteRow) int {
		return cmp.Or(a.Expires.Compare(b.Expires), cmp.Compare(a.Hash, b.Hash))
	})
	return v
}

// entryWords says what a node that is no full member yet waits for, and what to do when it waits too long.
func entryWords(n cluster.Node, now time.Time) string {
	long := now.Sub(n.Joined) >= entryTime
	switch {
	case n.Status == cluster.Connected:
		return ""
	case n.Status == cluster.Connecting && !long:
		return "It is loading the data of the cluster."
	case !long:
		return "It has been admitted and should report within a few seconds."
	}
	return fmt.Sprintf("Admitted %s, but joining was never completed. Check that its daemon is running and can reach the node addresses listed here. If joining was interrupted, join again there with the same code while it is valid. "+
		"Otherwise remove the node here, clear its data directory, and invite it again.", words.Relative(n.Joined, now))
}

func newNodeRow(s *situation.Situation, n cluster.Node) nodeRow {
	seen := s.Seen[n.Name]
	r := nodeRow{Node: n, Here: n.Name == s.Node, Mark: words.MemberMark(n, seen), Seen: seen, HasOwner: seen.Health.HoldsOwner, Entry: entryWords(n, s.Now), Ends: s.IdentityEnds[n.Name],
		Older: slices.Contains(s.State.Older(), n.Name)}
	switch {
	case s.Status.Leader == n.Name:
		r.Role = "Leader"
	case slices.Contains(s.Status.Voters, n.Name):
		r.Role = "Voter"
	case slices.Contains(s.Status.Standbys, n.Name):
		r.Role = "No vote"
		if !n.NoVote && n.Status == cluster.Connected {
			r.Role = "Standby"
		}
	}
	if seen.Clock.Known && seen.Answers && !r.Here {
		r.Clock, r.ClockOff = "clock "+seen.Clock.String(), seen.Clock.Past(s.ClockLimit)
		if seen.Clock.Agrees() {
			r.Clock = "clock in sync"
		}
	}
	r.Active, r.Slots = s.Seats(n.Name)
	return r
}

// inviteNode makes a one-time code and shows it in the answer itself: it is in no address and no
// session, and nobody can see it again.
func inviteNode(c *call) error {
	f := c.readForm("invite")
	hours, err := strconv.Atoi(f.text("hours"))
	if err != nil || hours < 1 || hours > api.MaxInvitationHours {
		f.fail("hours", "Enter how many hours the invitation is valid: a number from 1 to %d.", api.MaxInvitationHours)
		return showCluster(c, f, nil)
	}
	if err := c.showInvited(c.m.Invite(c.Request().Context(), c.actor, f.text("node"), time.Duration(hours)*time.Hour)); err != nil {
		return c.again(f, "node", err, func(c *call, f *form) error { return showCluster(c, f, nil) })
	}
	return nil
}

// showInvited shows an invitation, also one that waits for an approval.
func (c *call) showInvited(made node.Invitation, err error) error {
	waits := ""
	if made.Code != "" && httperr.Approval(err) != "" {
		waits = err.Error()
	} else if err != nil {
		return err
	}
	return showCluster(c, newForm("invite", map[string]string{"hours": "1"}), &made, words.Sentence(waits))
}

func withdrawInvitation(c *call) error {
	f := c.readForm("withdraw")
	if err := c.m.Withdraw(c.Request().Context(), c.actor, f.Value("hash")); err != nil {
		return err
	}
	return c.done("/cluster", fmt.Sprintf("The invitation %s has been withdrawn.", f.Value("hash")[:8]))
}

// setVote gives a node a vote, or takes it.
func setVote(c *call) error {
	f := c.readForm("vote")
	name, may := f.text("node"), f.text("vote") == "yes"
	if !may && f.text("vote") != "no" {
		return httperr.Invalid("enter whether the node may vote")
	}
	if err := c.m.SetVote(c.Request().Context(), c.actor, name, may); err != nil {
		return err
	}
	if may {
		return c.done("/cluster", fmt.Sprintf("Node %s may vote again.", name))
	}
	return c.done("/cluster", fmt.Sprintf("Node %s no longer votes. Nothing else has changed.", name))
}

// removeNode wants the name typed, which also says which node it is.
func removeNode(c *call) error {
	f := c.readForm("remove")
	name := f.text("name")
	if _, ok := c.m.State().Nodes[name]; !ok {
		f.fail("name", "Type the name of the node to remove, exactly as in the table.")
		return showCluster(c, f, nil)
	}
	if err := c.m.Remove(c.Request().Context(), c.actor, name, f.text("giveup") != ""); err != nil {
		return c.again(f, "name", err, func(c *call, f *form) error { return showCluster(c, f, nil) })
	}
	return c.done("/cluster", fmt.Sprintf("Node %s has been removed. Its HSM and its keys were not changed.", name))
}

type removedView struct {
	Node, Cluster, Module string
	Since                 time.Time
	Left                  *node.LeftBehind // nil where an administrator removed it
}

// removedPage is all that is left of the console of a node that was removed.
func removedPage(c *call) error {
	since := c.m.Removed()
	if since.IsZero() {
		return c.redirect("/")
	}
	v := removedView{c.m.Name(), c.m.State().Cluster.Name, c.srv.node.AdminModule(), since, c.m.Left()}
	title := " was removed from its cluster"
	if v.Left != nil {
		title = " was left behind by its cluster"
	}
	return c.show(page{Name: "removed", Title: v.Node + title, Nav: "/removed", Data: v})
}
