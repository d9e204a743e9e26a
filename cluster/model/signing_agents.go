package model

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/cow"
)

const (
	// MaxSlotID is the highest slot ID that the PKCS#11 module has.
	MaxSlotID = 99

	// MaxAgentProblem bounds NodeAgent.Problem.
	MaxAgentProblem = 400
)

// A NodeAgent is the enrollment of one node for a client on the nodes.
type NodeAgent struct {
	Certificate string `json:"certificate,omitempty"` // SHA-256 of the node's certificate for this client; absent while the node lacks the PIN
	PIN         string `json:"pin,omitempty"`         // SHA-256 of the node's proof of the PIN; not in responses
	Ready       bool   `json:"ready,omitempty"`       // programs on the node can use the client
	Problem     string `json:"problem,omitempty"`     // why they cannot
}

// ReadyNodes returns the nodes on which programs can use a client on the nodes, by name.
func (c Client) ReadyNodes() []string {
	return slices.DeleteFunc(cow.SortedKeys(c.Agents), func(node string) bool { return !c.Agents[node].Ready })
}

func checkPINOwner(owner string) error {
	if owner == "" {
		return nil
	}
	return About("owner", CheckMatch("owner of the PIN file", owner, principalPattern, "use a user name of the nodes, or a number"))
}

// HasAgentWith reports whether some node has enrolled for the client with a certificate.
func (c Client) HasAgentWith(certificate string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Agents)), func(a NodeAgent) bool { return a.Certificate == certificate })
}

// PINReaders names who can read the PIN file of a client on the nodes with an owner, besides the daemon.
func PINReaders(owner string) string {
	if owner == "" || owner == "root" {
		return "root"
	}
	return "root and the user " + owner
}
