package situation

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// The notification source detects requests, because they are not listed as problems.
var approvalWaiting = define(Kind{Code: notify.KindApproval, severity: Info, Says: "Request {subject} waits for approval."})

// Request identifies a request that waits for approval.
func Request(id string) Identity { return approvalWaiting.of("", id) }

var (
	showNotifications = link{paths.Notifications, "Show notifications"}
	recipientFails    = define(Kind{Code: notify.KindRecipient, severity: Bad, Plain: true, link: showNotifications,
		Says:   "Notifications to {subject} cannot be delivered.",
		remedy: "Keyferry keeps the messages and tries again. The Notifications page shows the cause."})
	recipientUnusable = define(Kind{Code: "recipient_unusable", severity: Warn, Plain: true, Local: true, link: showNotifications,
		Says:   "Node {node} cannot send to the recipient {subject}.",
		remedy: "The node may not use its address, or lacks its secrets. The Notifications page shows the cause."})
	addressRefused = define(Kind{Code: "address_refused", severity: Warn, Plain: true, Local: true, link: showNotifications, visible: mailTried,
		Says:   "The mail server refuses an address of the recipient {subject}.",
		remedy: "The other addresses get the messages. The Notifications page shows which is refused. Correct or remove it, and send a test message."})
)

func (v *Situation) recipientProblems() (list []Problem) {
	for _, r := range v.Failing {
		list = append(list, recipientFails.problem("", r.Name).
			withText("Notifications to %s cannot be delivered: %s failed.", r.Name, words.Plural(r.Failures, "attempt")))
	}

	for _, o := range v.NodeRecipients {
		if o.Unusable != "" {
			list = append(list, recipientUnusable.problem(o.Node, o.Name))
		}
		if o.Partial {
			list = append(list, addressRefused.problem(o.Node, o.Name, o.Where).
				withText("The mail server refuses an address of the recipient %s on %s.", o.Name, o.Node))
		}
	}

	return list
}

// CannotSend reports whether a node may not use a recipient, or lacks its secrets. For another node, its last answer counts.
func (v *Situation) CannotSend(node, recipient string) bool {
	if node == v.Node {
		return slices.ContainsFunc(v.NodeRecipients, func(o notify.NodeRecipient) bool { return o.Name == recipient && o.Unusable != "" })
	}

	findings := v.Seen[node].Health.Findings
	return findings != nil && slices.ContainsFunc(findings.List, func(p acts.PeerProblem) bool {
		return p.Kind == recipientUnusable.Code && p.Subject == recipient
	})
}

// mailTried reports whether a refusal of these addresses would be known. After a restart it is not, until a mail was accepted.
func mailTried(v *Situation, id Identity) bool {
	kind := kinds[id.Kind] // naming addressRefused would be an initialization cycle
	return !slices.ContainsFunc(v.NodeRecipients, func(o notify.NodeRecipient) bool {
		return o.Delivered.IsZero() && kind.of(o.Node, o.Name, o.Where).ID == id.ID
	})
}

// failingRecipients returns the recipients that keep failing, for the cluster or for this node.
func failingRecipients(m *node.Member) (list []model.NoticeRecipient) {
	reporter := m.Node().Reporter()
	if reporter == nil {
		return nil
	}
	for _, l := range reporter.Ledgers() {
		for _, r := range l.Recipients {
			if notify.Failing(r) && !slices.ContainsFunc(list, func(o model.NoticeRecipient) bool { return o.Name == r.Name }) {
				list = append(list, r)
			}
		}
	}
	return list
}
