package review

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// compareRecords lists the clients of which the record of each use ends or begins.
func (c *comparison) compareRecords() {
	c.listUndelivered()
	for _, name := range sorted(c.After.Clients) {
		was, existed := c.Before.Clients[name]
		if _, there := c.Before.Whole().Clients[name]; there && !existed { // the actor does not see its slot
			continue
		}

		is := c.After.Clients[name]
		subject := "Client " + name
		switch {
		case was.Record && !is.Record:
			c.add(Access, subject, "Its uses of keys are no longer recorded, only counted. Nobody can say afterwards what it has signed.")
		case !existed && !is.Record && hadRecord(c.Before, name):
			c.add(Access, subject, "The earlier client with this name had a record of each use. The uses of this one are only counted.")
		case was.InDoubt() && !is.InDoubt() && !is.Record: // a new enrollment code ends the doubt, even if the client stays closed
			c.add(Next, subject, "Its uses of keys are not recorded. If they were in the history that was lost, switch the record on again.")
		case is.Record && !was.Record:
			c.add(Next, subject, "Each use of a key is recorded. A node refuses it after %d uses a day, and while it cannot store the record. "+
				"The audit log gets the SHA-256 of each signature, which matters if the program derives secrets from its signatures.",
				model.MaxClientRecords)
			if existed && len(c.offline) > 0 { // as a warning, because nobody is shown a review that has only next steps
				c.warn("A node that is cut off keeps serving the client without a record until it has caught up. Offline now: " +
					text.Some(c.offline, maxNames) + ".")
			}
		}
	}
}

// listUndelivered names the offline nodes that leave the cluster, and may take records of uses with them.
func (c *comparison) listUndelivered() {
	clients := slices.Collect(maps.Values(c.Before.Whole().Clients))
	if !slices.ContainsFunc(clients, func(client model.Client) bool { return client.Record }) {
		return
	}

	for _, node := range c.offline {
		if _, stays := c.After.Nodes[node]; !stays {
			c.add(Final, "Node "+node, "It is offline, so the audit log may lack its last records of uses. To get them, bring it back first.")
		}
	}
}

// hadRecord reports whether the last client with a name had a record, as far as the audit log in the state shows.
func hadRecord(s *state.State, name string) bool {
	object := "signing-client/" + name
	for _, e := range slices.Backward(s.Audit) {
		if e.Object != object {
			continue
		}
		if records, sets := model.ClientRecords(e); sets {
			return records
		}
	}
	return false
}
