package situation

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/notify"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/webconf/paths"
)

const addressRefused = "address_refused"

var (
	recipientFails  = define(Kind{Code: notify.KindRecipient, Says: "Notifications to {subject} cannot be delivered.", Plain: true})
	_               = define(Kind{Code: addressRefused, Says: "The mail server refuses an address of the recipient {subject}.", Plain: true, Local: true, visible: mailTried})
	approvalWaiting = define(Kind{Code: notify.KindApproval, Says: "Request {subject} waits for approval."})
	nodeSealed      = define(Kind{Code: "node_sealed", Says: "Node {node} is sealed.", Plain: true, Local: true})
)

// failingRecipients returns the recipients that keep failing, for the cluster or for this node.
func failingRecipients(m *node.Member) (list []cluster.NoticeRecipient) {
	reporter := m.Node().Reporter()
	if reporter == nil {
		return nil
	}
	for _, l := range reporter.Ledgers() {
		for _, r := range l.Recipients {
			if notify.Failing(r) && !slices.ContainsFunc(list, func(o cluster.NoticeRecipient) bool { return o.Name == r.Name }) {
				list = append(list, r)
			}
		}
	}
	return list
}

func (v *Situation) recipientProblems() (list []Problem) {
	for _, r := range v.Failing {
		list = append(list, Problem{recipientFails.of("", r.Name), Bad, fmt.Sprintf("Notifications to %s cannot be delivered: %s failed.", r.Name, words.Plural(r.Failures, "attempt")),
			"Keyferry keeps the messages and tries again. The Notifications page shows the cause.", paths.Notifications, "Show notifications"})
	}
	for _, o := range v.Outlets {
		if o.Partial {
			list = append(list, Problem{refusalAt(o), Warn, fmt.Sprintf("The mail server refuses an address of the recipient %s on %s.", o.Name, o.Node),
				"The other addresses get the messages. The Notifications page shows which is refused. Correct or remove it, and send a test message.", paths.Notifications, "Show notifications"})
		}
	}
	return list
}

// refusalAt finds its kind by the code, because the kind's variable depends on this function.
func refusalAt(o notify.Outlet) Identity { return kinds[addressRefused].of(o.Node, o.Name, o.Where) }

// mailTried reports whether a refusal of these addresses would be known. After a restart it is not, until a mail was accepted.
func mailTried(v *Situation, id Identity) bool {
	return !slices.ContainsFunc(v.Outlets, func(o notify.Outlet) bool { return o.Delivered.IsZero() && refusalAt(o).ID == id.ID })
}

// Sealed is the one problem of a sealed node, which has no Situation.
func Sealed(node string) Problem {
	return Problem{Identity: nodeSealed.of(node, ""), Severity: Bad, Text: nodeSealed.Sentence(node, ""),
		Remedy: `Its slots are closed, and it takes no part in the cluster. Run "keyferry unseal" on it.`}
}

// Request identifies a request that waits for approval.
func Request(id string) Identity { return approvalWaiting.of("", id) }
