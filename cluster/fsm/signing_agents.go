package fsm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/cow"
)

// A client on the nodes is a PKCS#11 client that runs on each node of its slot. It has one PIN, which the nodes pass to each other, and
// of which the state has only a hash. Each node enrolls its own agent, so a node's credential ends when the node leaves the slot.

// MaxSlotID is the highest slot ID that the PKCS#11 module has.
const MaxSlotID = 99

// A NodeAgent is the enrollment of one node for a client on the nodes.
type NodeAgent struct {
	Certificate string `json:"certificate,omitempty"` // SHA-256 of the node's certificate for this client; absent while the node lacks the PIN
	PIN         string `json:"pin,omitempty"`         // SHA-256 of the node's proof of the PIN; not in responses
	Ready       bool   `json:"ready,omitempty"`       // programs on the node can use the client
	Problem     string `json:"problem,omitempty"`     // why they cannot
}

// RunsOn reports whether c is a client on the nodes, and a node takes part in its slot.
func (s *State) RunsOn(c SigningClient, node string) bool {
	slot := s.Slots[c.Slot]
	_, seated := slot.Seats[node]
	return c.OnNodes && seated && slot.Takes(node)
}

// ReadyNodes returns the nodes on which programs can use a client on the nodes, by name.
func (c SigningClient) ReadyNodes() []string {
	return slices.DeleteFunc(sorted(c.Agents), func(node string) bool { return !c.Agents[node].Ready })
}

// ClientPINs returns the hashes of the PINs of all clients on the nodes, also of those that wait for approval.
func (s *State) ClientPINs() (hashes []string) {
	for _, c := range s.SigningClients {
		if c.OnNodes {
			hashes = append(hashes, c.Code.Hash)
		}
	}

	for _, a := range s.Approvals {
		if a.State != ApprovalWaiting || (a.Kind != signingAdd && a.Kind != signingCode) {
			continue
		}
		switch cmd, _ := DecodeCommand(a.Kind, a.Data); c := cmd.(type) {
		case *AddSigningClient:
			hashes = append(hashes, c.Client.Code.Hash)
		case *IssueClientCode:
			hashes = append(hashes, c.Code)
		}
	}
	return hashes
}

// freeSlotID returns the lowest slot ID that no client on the nodes has.
func (s *State) freeSlotID() (int, error) {
	var taken []int
	for _, c := range s.SigningClients {
		if c.OnNodes {
			taken = append(taken, c.SlotID)
		}
	}

	for id := range MaxSlotID + 1 {
		if !slices.Contains(taken, id) {
			return id, nil
		}
	}
	return 0, refuse("client-nodes-full", MaxSlotID+1)
}

// freeTokenLabel returns a label that no other client on the nodes has, because programs select their token by it. That is the label of
// the slot for its first client, and else the name of the client.
func (s *State) freeTokenLabel(p SigningClient) string {
	taken := map[string]bool{}
	for _, c := range s.SigningClients {
		taken[c.TokenLabel] = true
	}

	if !taken[p.Slot] {
		return p.Slot
	}

	label := p.Name[:min(len(p.Name), maxLabel)]
	for number := 2; taken[label]; number++ {
		suffix := fmt.Sprint("-", number)
		label = p.Name[:min(len(p.Name), maxLabel-len(suffix))] + suffix
	}
	return label
}

func checkPINOwner(owner string) error {
	if owner == "" {
		return nil
	}
	return About("owner", checkMatch("owner of the PIN file", owner, principalPattern, "use a user name of the nodes, or a number"))
}

// describePINOwner returns the text about SigningClient.Owner in an audit entry.
func describePINOwner(owner string) string {
	if owner == "" {
		return ""
	}
	return "; the user " + owner + " can read its PIN"
}

// hasAgentWith reports whether some node has enrolled for the client with a certificate.
func (c SigningClient) hasAgentWith(certificate string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Agents)), func(a NodeAgent) bool { return a.Certificate == certificate })
}

// ReportAgent enrolls the sending node for a client on the nodes, and says whether programs there can use it.
type ReportAgent struct {
	Client string    `json:"client"`
	Code   string    `json:"code"` // the hash of the PIN that the report is about
	Agent  NodeAgent `json:"agent"`
}

func (c *ReportAgent) Kind() string               { return "signing.agent" }
func (c *ReportAgent) rules() rules               { return report(noScope) }
func (c *ReportAgent) describe() (string, string) { return "signing-client/" + c.Client, "" }

func (c *ReportAgent) validate() error {
	a := c.Agent
	if a.Certificate != "" || a.PIN != "" || a.Ready {
		if err := check(checkHash("hash of the certificate", a.Certificate), checkHash("hash of the proof", a.PIN)); err != nil {
			return err
		}
	}
	return check(checkName("name of the client", c.Client), checkHash("hash of the PIN", c.Code), checkText("problem", a.Problem, MaxAgentProblem))
}

// MaxAgentProblem bounds NodeAgent.Problem.
const MaxAgentProblem = 400

// apply ignores a report that a new PIN, a revocation or a change of the slot has overtaken.
func (c *ReportAgent) apply(s *State, m Meta) error {
	p := s.SigningClients[c.Client]
	if !s.RunsOn(p, m.Node) || p.InDoubt() || p.Code.Hash != c.Code {
		return nil
	}

	known := p.Agents[m.Node]
	enrolls := c.Agent.Certificate != "" && (c.Agent.Certificate != known.Certificate || c.Agent.PIN != known.PIN)
	if enrolls {
		if err := s.checkCredentialUnused(c.Agent.Certificate, p.Name); err != nil {
			return err
		}
		if c.Agent.Certificate != known.Certificate && p.hasAgentWith(c.Agent.Certificate) {
			return refuse("signing-credential", p.Name)
		}

		object, _ := c.describe()
		s.record(m, Entry{Act: c.Kind(), Object: object, Result: Done, Scope: s.scopeOf(c),
			Detail: fmt.Sprintf("node %s, with certificate %s", m.Node, c.Agent.Certificate)})
	}

	p.Agents = with(p.Agents, m.Node, c.Agent)
	s.SigningClients = with(s.SigningClients, p.Name, p)
	return nil
}

// trackAgents ends the enrollment of each node that no longer takes part in the slot of its client, whichever command has caused that.
func (s *State) trackAgents(before *State) {
	if cow.Same(before.Slots, s.Slots) && cow.Same(before.SigningClients, s.SigningClients) {
		return
	}

	for name, c := range s.SigningClients {
		for node := range c.Agents {
			if s.RunsOn(c, node) {
				continue
			}
			c.Agents = without(c.Agents, node)
			if len(c.Agents) == 0 {
				c.Agents = nil // as a snapshot has it
			}
			s.SigningClients = with(s.SigningClients, name, c)
		}
	}
}

// PINReaders names who can read the PIN file of a client on the nodes with an owner, besides the daemon.
func PINReaders(owner string) string {
	if owner == "" || owner == "root" {
		return "root"
	}
	return "root and the user " + owner
}
