package fsm

// SetVote says whether a node may have a vote. Without one it is a member like the others: it has all keys and all that
// the cluster knows, and changes can be made on it. Only it does not count for the majority.
type SetVote struct {
	Node string `json:"node"`
	May  bool   `json:"may"`
}

func (c *SetVote) Kind() string { return "node.vote" }
func (c *SetVote) rules() rules { return scriptable(ofNodes(c.Node), noEffects) }
func (c *SetVote) describe() (string, string) {
	return "node/" + c.Node, map[bool]string{true: "may vote", false: "does not vote"}[c.May]
}
func (c *SetVote) validate() error { return checkName("node name", c.Node) }

func (c *SetVote) apply(s *State, _ Meta) error {
	n, ok := s.Nodes[c.Node]
	if !ok {
		return refuse("no-voter", c.Node)
	}
	n.NoVote = !c.May
	s.Nodes = with(s.Nodes, c.Node, n)
	for _, other := range s.Nodes {
		if other.Status == Connected && !other.NoVote {
			return nil
		}
	}
	return refuse("only-voter", c.Node)
}
