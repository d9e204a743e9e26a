package plan

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/node/access/approvals"
)

// A Request says which requests for approval are about a step. The zero value matches none.
type Request struct {
	act, object string
	mentions    string // a part of the detail, where the object is a whole slot
	node        string // for an act on the token of a node
}

// requestFor returns the Request for commands of the same kind, and about the same object, as an example.
func requestFor(example commands.Command) Request {
	object, _ := example.Describe()
	return Request{act: commands.ActName(example), object: object}
}

func (r Request) mentioning(part string) Request {
	r.mentions = part
	return r
}

func (r Request) matches(v approvals.View) bool {
	onNode := r.node == "" || v.Node == r.node
	return v.Act == r.act && v.Object == r.object && onNode && strings.Contains(v.Detail+" ", r.mentions)
}

// LatestRequest returns the newest request for approval that is about a step. Its ID is empty if there is none.
func (c Cluster) LatestRequest(s Step) approvals.View { return find(c.Requests, s.Request.matches) }
