package node

import "github.com/keyferry/keyferry/cluster/model"

// RecordDenial writes a refusal for lack of permission to the audit log. slot is the label that the request names, if any. A node that has
// been removed records nothing, since it refuses everybody.
func (m *Member) RecordDenial(actor model.Actor, slot, detail string, refusal error) {
	if m.StillMember() != nil {
		return
	}

	object := "node/" + m.Name()
	if m.Cluster.State().Labeled(slot).Label != "" {
		object = "slot/" + slot
	}
	m.host.Acts.RecordDenial(actor, object, detail, refusal)
}
