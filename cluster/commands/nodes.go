package commands

import (
	"crypto/x509"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// CreateCluster makes the cluster, with its first node.
type CreateCluster struct {
	ID    string     `json:"id"`    // NewID
	Name  string     `json:"name"`  // for people
	Owner []byte     `json:"owner"` // the owner certificate (POC), DER
	Node  model.Node `json:"node"`  // the first node; what Node.Keeping names is set by apply
}

func (c *CreateCluster) Kind() string               { return "cluster.create" }
func (c *CreateCluster) Describe() (string, string) { return "cluster/" + c.ID, c.Name }

func (c *CreateCluster) Validate() error {
	if err := model.Check(model.CheckName("cluster id", c.ID), model.CheckClusterName(c.Name), c.Node.Validate()); err != nil {
		return err
	}
	if len(c.Owner) > model.MaxCertificate {
		return model.Errorf(model.Invalid, "the owner certificate is too long: %d bytes, at most %d are allowed", len(c.Owner), model.MaxCertificate)
	}
	if _, err := x509.ParseCertificate(c.Owner); err != nil {
		return model.Errorf(model.Invalid, "the owner certificate cannot be read: %v", err)
	}
	return nil
}

// SetNode is what a node says about itself, whole. Its identity stays what it was: see ReplaceIdentity.
type SetNode struct {
	Node model.Node `json:"node"` // Identity and what Node.Keeping names are ignored
}

func (c *SetNode) Kind() string               { return "node.set" }
func (c *SetNode) Describe() (string, string) { return "node/" + c.Node.Name, "" }
func (c *SetNode) Validate() error            { return c.Node.Validate() }

// ConnectNode is a joining node's word of how far it has come. Connected means that it has caught up
// and is ready for a vote.
type ConnectNode struct {
	Status model.NodeStatus `json:"status"`
}

func (c *ConnectNode) Kind() string               { return "node.connect" }
func (c *ConnectNode) Describe() (string, string) { return "node", string(c.Status) }

func (c *ConnectNode) Validate() error {
	return model.CheckOneOf("status", string(c.Status), string(model.Connecting), string(model.Connected))
}

// RemoveNode forgets a node: its seats, its inventory, the trust in it and by it. Its name stays in the
// Nodes of applications, where an empty list would mean all nodes.
type RemoveNode struct {
	Node   string `json:"node"`
	GiveUp bool   `json:"give_up,omitempty"` // also where its tokens have codes that custodians share: their keys are lost
	Stolen bool   `json:"stolen,omitempty"`  // it is compromised, so it is remembered and never admitted again; see model.Stolen
}

func (c *RemoveNode) Kind() string { return "node.remove" }

func (c *RemoveNode) Describe() (string, string) {
	if c.Stolen {
		return "node/" + c.Node, "it is stolen"
	}
	return "node/" + c.Node, givenUp(c.GiveUp)
}

func (c *RemoveNode) Validate() error { return model.CheckName("node name", c.Node) }

// SetVote says whether a node may have a vote. Without one it is a member like the others: it has all keys and all that
// the cluster knows, and changes can be made on it. Only it does not count for the majority.
type SetVote struct {
	Node string `json:"node"`
	May  bool   `json:"may"`
}

func (c *SetVote) Kind() string { return "node.vote" }

func (c *SetVote) Describe() (string, string) {
	return "node/" + c.Node, map[bool]string{true: "may vote", false: "does not vote"}[c.May]
}

func (c *SetVote) Validate() error { return model.CheckName("node name", c.Node) }

// ActStolen stands in the trail beside node.remove, which policies are about.
const ActStolen = "node.stolen"

// SettleStolen says that keys which a stolen node held are dealt with: replaced, revoked, or of no use any more.
type SettleStolen struct {
	Record string `json:"record"`        // KeyHash of the identity key that the node had last
	Key    string `json:"key,omitempty"` // StolenKey.Name, or "" for all of them
}

func (c *SettleStolen) Kind() string { return "stolen.settle" }

func (c *SettleStolen) Describe() (string, string) {
	if c.Key == "" {
		return "stolen/" + c.Record, "all keys"
	}
	return "stolen/" + c.Record, "key " + c.Key
}

func (c *SettleStolen) Validate() error {
	return model.Check(model.CheckHash("record of the stolen node", c.Record), model.CheckText("key", c.Key, model.MaxText))
}

// SetTrust makes or removes one edge: whether node Trusting takes key packages from node Trusted.
type SetTrust struct {
	Trusting string `json:"trusting"`
	Trusted  string `json:"trusted"`
	Trust    bool   `json:"trust"`
}

func (c *SetTrust) Kind() string { return "trust.set" }

func (c *SetTrust) Describe() (string, string) {
	verb := "does not trust"
	if c.Trust {
		verb = "trusts"
	}
	return "node/" + c.Trusting, verb + " node/" + c.Trusted
}

func (c *SetTrust) Validate() error {
	if c.Trusting == c.Trusted {
		return model.Errorf(model.Invalid, "node %q and the node it trusts are the same", c.Trusted)
	}
	return model.Check(model.CheckName("node name", c.Trusting), model.CheckName("node name", c.Trusted))
}

// ForceRule has the node where it is asked for go on without the others. It never goes through Raft, which could not
// carry it: see cluster.Cluster.Force.
type ForceRule struct {
	Generation string       `json:"generation"` // NewID
	Agreed     []model.Vote `json:"agreed"`     // of people who are logged in on that node
}

func (c *ForceRule) Kind() string { return "cluster.force" }

func (c *ForceRule) Describe() (string, string) {
	if len(c.Agreed) == 0 {
		return "generation/" + c.Generation, ""
	}
	return "generation/" + c.Generation, model.ClipTo("agreed by "+strings.Join(c.Agreeing(), ", "), model.MaxText)
}

func (c *ForceRule) Validate() error {
	if len(c.Agreed) > model.MaxForceVotes {
		return model.Errorf(model.Invalid, "%d people agree: %d are enough", len(c.Agreed), model.MaxForceVotes)
	}
	for _, v := range c.Agreed {
		if err := model.CheckAccountName(v.Account); err != nil {
			return err
		}
	}
	return model.CheckToken("generation", c.Generation)
}

func (c *ForceRule) Agreeing() []string {
	var names []string
	for _, v := range c.Agreed {
		names = append(names, v.Account)
	}
	return names
}
