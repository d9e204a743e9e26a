package nodepages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/members/keyless"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/picture"
)

type clusterView struct {
	Nodes   listing.List[nodeRow]
	Quorum  bool
	Votes   coverage.Votes
	Invites []inviteRow
	Older   []string // nodes that an upgrade has not come to yet
	Removed []string // nodes that a new machine may be about to replace
	Stolen  bool     // a node was declared stolen
	Slots   bool     // the cluster has some
	Keyless bool     // it has one node, and no keys that it knows of

	Picture *picture.Picture // nil: the cluster is too large for one

	all []nodeRow // of all pages, by name
}

// A nodeRow is one node of the cluster.
type nodeRow struct {
	model.Node
	Here     bool
	Mark     words.Mark
	Role     string // leader, voter, standby
	Seen     acts.Seen
	Clock    string    // how far it is ahead of this node's, as far as is known
	ClockOff bool      // further than is allowed
	Ends     time.Time // of the identity certificate
	Active   int
	Slots    int
	Older    bool       // its program is older than that of other nodes
	HasOwner bool       // the owner key is on its admin token
	Entry    string     // how far it is, where it is no full member yet
	Health   words.Mark // as in the header
}

// Troubled reports whether the node is online and not known to be healthy.
func (r nodeRow) Troubled() bool { return r.Seen.Answers && r.Health.Tone != words.OK }

// Votes reports whether the node has a vote.
func (r nodeRow) Votes() bool { return r.Role == "Leader" || r.Role == "Voter" }

// An inviteRow is an invitation that has not been used.
type inviteRow struct {
	Hash string
	model.Invite
}

var nodeColumns = []listing.Column[nodeRow]{
	{Title: "Node", Key: "name", Compare: func(a, b nodeRow) int { return cmp.Compare(a.Name, b.Name) }},
	{Title: "State", Key: "state", Compare: func(a, b nodeRow) int { return cmp.Compare(a.Mark.Word, b.Mark.Word) }},
	{Title: "Role", Key: "role", Compare: func(a, b nodeRow) int { return cmp.Compare(a.Role, b.Role) }},
	{Title: "Slots active", Class: "extra"},
	{Title: "Address for nodes", Class: "extra"},
	{Title: "Version", Class: "extra", Key: "version", Compare: func(a, b nodeRow) int { return cmp.Compare(a.Version, b.Version) }},
}

func clusterPage(c *base.Call) error { return showCluster(c, nil) }

// entryTime is how long a new node may take until something is wrong: its HSM makes keys first, and a slow
// one takes a minute.
const entryTime = 10 * time.Minute

func showCluster(c *base.Call, f *base.Form) error {
	r, err := c.Listing("/cluster")
	if err != nil {
		return err
	}

	s := c.LoadSituation()
	p := ClusterPageOf(s, r, func() []picture.Program { return clientpages.PicturedPrograms(s, c.Member.Signing) })
	p.Form = f
	return c.Show(p)
}

// ClusterPageOf returns the list of nodes, below the picture of the cluster if that is small enough. Only then does it call programs.
func ClusterPageOf(s *situation.Situation, r listing.Request, programs func() []picture.Program) base.Page {
	v := NewClusterView(s, r)
	if picture.Fits(len(s.State.Nodes), len(s.SlotLabels())) {
		v.Picture = new(picture.Draw(pictured(s, v.all, programs())))
	}
	return base.Page{Name: "cluster", Title: "Nodes", Nav: "/cluster", Live: true, Data: v}
}

// NewClusterView returns the data of the list of nodes.
func NewClusterView(s *situation.Situation, r listing.Request) clusterView {
	v := clusterView{Quorum: s.Status.Quorum, Votes: s.Votes(), Older: s.State.Older(), Stolen: len(s.State.Stolen) > 0}
	v.Removed = replaceableNodes(s)
	v.Slots = len(s.State.Slots) > 0
	v.Keyless = keyless.Check(s.State) == nil
	var rows []nodeRow
	marks := s.NodeMarks(s.Alerts())
	for _, name := range s.Names() {
		row := newNodeRow(s, s.State.Nodes[name])
		row.Health = marks[name]
		rows = append(rows, row)
	}
	v.all = slices.Clone(rows)
	v.Nodes = listing.New(r, rows, base.ObjectRows, nodeColumns...)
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
func entryWords(n model.Node, now time.Time) string {
	long := now.Sub(n.Joined) >= entryTime
	switch {
	case n.Status == model.Connected:
		return ""
	case n.Status == model.Connecting && !long:
		return "It is loading the data of the cluster."
	case !long:
		return "It has been admitted and should report within a few seconds."
	}
	return fmt.Sprintf("Admitted %s, but joining was never completed. Check that its daemon is running and can reach the node addresses listed here, "+
		"and join again there while the invitation code is valid. "+
		"Otherwise remove the node here, clear its data directory, and invite it again.", words.Relative(n.Joined, now))
}

func newNodeRow(s *situation.Situation, n model.Node) nodeRow {
	seen := s.Seen[n.Name]
	r := nodeRow{Node: n, Here: n.Name == s.Node, Mark: words.MemberMark(n, seen), Seen: seen, HasOwner: seen.Health.HoldsOwner, Entry: entryWords(n, s.Now),
		Ends:  s.IdentityEnds[n.Name],
		Older: s.IsOlder(n.Name)}
	r.Version = s.Version(n.Name)

	switch {
	case s.Status.Leader == n.Name:
		r.Role = "Leader"
	case slices.Contains(s.Status.Voters, n.Name):
		r.Role = "Voter"
	case slices.Contains(s.Status.Standbys, n.Name):
		r.Role = "No vote"
		if !n.NoVote && n.Status == model.Connected {
			r.Role = "Standby"
		}
	}
	if seen.Clock.Known && seen.Answers && !r.Here {
		r.Clock, r.ClockOff = seen.Clock.String(), seen.Clock.Past(s.ClockLimit)
		if seen.Clock.Agrees() {
			r.Clock = "in sync"
		}
	}
	r.Active, r.Slots = s.Seats(n.Name)
	return r
}

func invitePage(c *base.Call) error {
	return showInvite(c, base.NewForm("invite", map[string]string{"hours": "1", "node": c.QueryParam("node")}))
}

func showInvite(c *base.Call, f *base.Form) error {
	about := []string{"An invitation lets one node join, once. Its clock must be in sync with the other nodes."}
	if c.Member.OwnerKeyIsOffline() {
		about = append(about, "The owner key is kept offline, so you must take the new node’s certificate request to the offline machine, and return "+
			"with the answer. The next page has the steps. Choose enough hours for that trip.")
	}

	return c.Show(base.Dialog{Title: "Add node", Nav: "/cluster", Guide: "set-up-a-cluster#3-add-the-other-nodes", Action: "/cluster/invitations",
		Button: "Create invitation", Once: true,
		Text: about,
		Fields: []base.Input{{Name: "node", Label: "Name of the new node", Optional: true,
			Hint: "As in its configuration; several names get an invitation each. If empty, any name is accepted."},
			{Name: "hours", Label: "Valid for (hours)", Type: "number", Min: 1, Max: api.MaxInvitationHours}}}.Page(f))
}

// inviteNode shows the invitation code in the answer itself: it is in no address and no session, and nobody can see it again.
func inviteNode(c *base.Call) error {
	f := c.ReadForm("invite")
	hours, err := strconv.Atoi(f.Text("hours"))
	if err != nil || hours < 1 || hours > api.MaxInvitationHours {
		f.Fail("hours", "Enter how many hours the invitation is valid: a number from 1 to %d.", api.MaxInvitationHours)
		return showInvite(c, f)
	}

	life := time.Duration(hours) * time.Hour
	if names := strings.Fields(strings.ReplaceAll(f.Text("node"), ",", " ")); len(names) > 1 {
		return inviteSeveral(c, f, names, life)
	}

	made, err := c.Member.Invite(c.Request().Context(), c.Caller(), f.Text("node"), life)
	if err := showInvited(c, made, err); err != nil {
		return c.ShowAgain(f, "node", err, showInvite)
	}
	return nil
}

// showInvited shows an invitation, also one that waits for an approval.
func showInvited(c *base.Call, made node.Invitation, err error) error {
	if err != nil && (made.Code == "" || httperr.Approval(err) == "") {
		return err
	}
	return c.Show(InvitationPage(made, err))
}

// InvitationPage returns the only page that shows the secret of an invitation.
func InvitationPage(made node.Invitation, err error) base.Page {
	life := time.Duration(made.Seconds) * time.Second
	title, valid := "Invitation", words.Span(life)
	if made.Expires.IsZero() {
		valid += " once it is approved"
	}
	v := invitationView(made)
	v.Facts = []base.SecretFact{{Name: "Invitation", Value: made.Text(), Class: "block"}, {Name: "Valid for", Value: valid}}
	v.Parts = []base.SecretFact{{Name: "Address", Value: made.Address, Class: "copy"}, {Name: "Fingerprint", Value: made.Fingerprint, Class: "block"},
		{Name: "Invitation code", Value: made.Code, Class: "code"},
		{Name: "Command", Value: made.Command(), Class: "block"}}
	if made.Node != "" {
		title += " for " + made.Node
	} else {
		v.Another = &base.Dialog{Action: "/cluster/invitations", Hidden: []base.Given{{Name: "hours", Value: strconv.Itoa(int(life.Hours()))}},
			Button: "Invite another node"}
	}
	return v.Page(title, "/cluster", err)
}

// invitationView returns what all invitations of this moment have in common.
func invitationView(made node.Invitation) base.SecretView {
	v := base.SecretView{Text: "Open WebConf on the new node. Enter the setup code that “keyferry setup-code” prints there, and paste the invitation. " +
		"Anyone who has it can add a node, so treat it like a password.",
		Commands: []base.Given{{Name: "Without a browser, run this on the new node:",
			Value: node.Invitation{Rehearsal: made.Rehearsal}.Command()}},
		Links: []base.Crumb{{Text: "Back to overview", Path: "/"}}}
	switch {
	case made.OwnerGone:
		v.Notes = append(v.Notes, "No node can join with this invitation, because the owner key was on a removed node. "+
			"Replace the owner of the cluster, and then create a new invitation.")
		v.Links = append([]base.Crumb{{Text: "Replace owner", Path: situation.ReplaceOwnerPath}}, v.Links...)
	case made.OwnerOffline:
		v.Text = "The owner key is kept offline, so the new node needs a certificate from the offline machine. " +
			"Anyone who has both that and the invitation can add a node, so treat the invitation like a password."
		v.Commands = offlineSteps(made)
	case made.Certified:
		v.Notes = append(v.Notes, "The node with the owner key does not answer, or the owner is being replaced. No node can join until that is resolved.")
	}
	return v
}

// offlineSteps returns the trip to the offline machine that a new node needs.
func offlineSteps(made node.Invitation) []base.Given {
	return []base.Given{
		{Name: "1. On the new node, create its request. Choose “The owner key is kept offline” in its WebConf, or run:",
			Value: "keyferry identity gen-csr --file request.pem"},
		{Name: "2. Sign the request on the offline machine. If that runs no daemon, add --module with the library of its HSM.",
			Value: node.SignCommand(made.Cluster)},
		{Name: "3. On the new node, give WebConf the invitation and the answer, or run:",
			Value: node.Invitation{Certified: true, Rehearsal: made.Rehearsal}.Command()},
	}
}

// inviteSeveral shows an invitation for each name. A failure for one must not hide the others, which nobody can see later.
func inviteSeveral(c *base.Call, f *base.Form, names []string, life time.Duration) error {
	if err := node.CheckInvited(names); err != nil {
		return c.ShowAgain(f, "node", err, showInvite)
	}

	var made []node.Invitation
	var notes []string
	var failure error
	for _, name := range names {
		i, err := c.Member.Invite(c.Request().Context(), c.Caller(), name, life)
		if err != nil {
			failure = err
			notes = append(notes, name+": "+words.Sentence(httperr.Expose(err).Error()))
		}
		if i.Code != "" {
			made = append(made, i)
		}
	}
	if len(made) == 0 {
		return c.ShowAgain(f, "node", failure, showInvite)
	}

	v := invitationView(made[0])
	v.Notes = append(notes, v.Notes...)
	for _, i := range made {
		v.Facts = append(v.Facts, base.SecretFact{Name: "Invitation for " + i.Node, Value: i.Text(), Class: "block"})
	}
	v.Facts = append(v.Facts, base.SecretFact{Name: "Valid for", Value: words.Span(life)})
	return c.Show(v.Page("Invitations", "/cluster", nil))
}

func withdrawInvitation(c *base.Call) error {
	f := c.ReadForm("withdraw")
	if err := c.Member.Withdraw(c.Request().Context(), c.Caller(), f.Value("hash")); err != nil {
		return err
	}
	return c.Done("/cluster", fmt.Sprintf("The invitation %s has been withdrawn.", f.Value("hash")[:8]))
}

func votePage(c *base.Call, n model.Node) error {
	d := base.Dialog{Title: "Remove vote from " + n.Name, Nav: "/cluster", Crumbs: []base.Crumb{{Text: n.Name, Path: paths.Node(n.Name)}},
		Back: paths.Node(n.Name), Guide: "change-nodes#votes-and-clusters-of-two-nodes",
		Action: "/cluster/vote", Button: "Remove vote", Hidden: []base.Given{{Name: "node", Value: n.Name}, {Name: "vote", Value: "no"}},
		Text: []string{"Changes no longer wait for this node. It keeps its keys, and people can still use it. Do this for one of two nodes before you switch it off, so that the other can continue alone."}}
	if n.NoVote {
		d.Title, d.Button, d.Hidden[1].Value = "Allow "+n.Name+" to vote", "Allow to vote", "yes"
		d.Text = []string{"The cluster assigns votes automatically, to 1, 2, 3 or 5 nodes. This node can get one again."}
	}
	return c.Show(d.Page(base.NewForm("vote", nil)))
}

// setVote gives a node a vote, or takes it.
func setVote(c *base.Call) error {
	f := c.ReadForm("vote")
	name, may := f.Text("node"), f.Text("vote") == "yes"
	if !may && f.Text("vote") != "no" {
		return httperr.Invalid("enter whether the node may vote")
	}
	if err := c.Member.SetVote(c.Request().Context(), c.Caller(), name, may); err != nil {
		return err
	}
	if may {
		return c.Done("/cluster", fmt.Sprintf("Node %s may vote again.", name))
	}
	return c.Done("/cluster", fmt.Sprintf("Node %s no longer votes. Nothing else has changed.", name))
}

// removeNode is the earlier address for removing a node: the typed name also says which node it is.
func removeNode(c *base.Call) error {
	f := c.ReadForm("remove")
	name := f.Text("name")
	if _, ok := c.Member.State().Nodes[name]; !ok {
		f.Fail("", "Type the name of the node to remove, exactly as in the table.")
		return showCluster(c, f)
	}
	if err := PlainRemoval.act(c, name); err != nil {
		return c.ShowAgain(f, "", err, showCluster)
	}
	return nil
}

// A RemovedView is the data of the only page that a removed node still has.
type RemovedView struct {
	Node, Cluster, Module string
	Since                 time.Time
	Left                  *node.LeftBehind // nil where an administrator removed it
}

// removedPage is all that is left of the console of a node that was removed.
func removedPage(c *base.Call) error {
	since := c.Member.Removed()
	if since.IsZero() {
		return c.SeeOther("/")
	}
	v := RemovedView{c.Member.Name(), c.Member.State().Cluster.Name, c.Console.Node.AdminModule(), since, c.Member.Left()}
	title := " was removed from its cluster"
	if v.Left != nil {
		title = " was left behind by its cluster"
	}
	return c.Show(base.Page{Name: "removed", Title: v.Node + title, Nav: "/removed", Data: v})
}
