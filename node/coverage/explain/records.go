package explain

import "github.com/keyferry/keyferry/cluster/access"

// describeClientWithRecord is describeClient with a sentence on the record of each use, if the client has one.
func describeClientWithRecord(g access.Grant) (phrase, []string) {
	p, names := describeClient(g)
	if g.OwnKeys {
		p.how += " Has only the keys that it has created."
	}
	if g.Record {
		p.how += " The audit log records each use."
	}
	return p, names
}
