package model

import "time"

// Destruction is the order to destroy a key on every node, and what came of it. It stays when the key is gone, so
// that a copy which turns up later is destroyed, too.
type Destruction struct {
	Slot   string               `json:"slot"`
	Key    Held                 `json:"key"` // the key as it was
	Time   time.Time            `json:"time"`
	By     string               `json:"by"`
	Reason string               `json:"reason,omitempty"` // why it is destroyed, for people
	Nodes  map[string]Destroyed `json:"nodes"`            // the progress on each node that had the key then, or has reported it since

	DeletedOn string    `json:"deleted_on,omitempty"` // node on which another program has deleted it, which the others follow; empty: people have ordered it
	DeletedAt time.Time `json:"deleted_at,omitzero"`

	EndedBy Ender `json:"ended_by,omitempty"` // who has decided it; empty for orders of earlier versions
}

// Destroyed is what a node says about a key that it is to destroy.
type Destroyed struct {
	Time    time.Time `json:"time,omitzero"`     // when it reported that the key is gone; zero until then
	Problem string    `json:"problem,omitempty"` // why its last attempt failed
}

// Name is the place of the order in State.Destroyed.
func (d Destruction) Name() string { return DestructionName(d.Slot, d.Key.Fingerprint) }

func DestructionName(slot, fp string) string { return fp + " " + slot }

// Open is how many nodes have not said yet that the key is gone.
func (d Destruction) Open() int {
	open := 0
	for _, n := range d.Nodes {
		if n.Time.IsZero() {
			open++
		}
	}
	return open
}

// AbandonedReason is the Reason of an order to destroy a key whose creation has failed.
const AbandonedReason = "its creation was not completed"

// An Ender says who has decided that a key is destroyed or given up.
type Ender string

// The enders.
const (
	EndedByPerson   Ender = "person"    // a person has ordered its destruction
	EndedByLoss     Ender = "loss"      // it had vanished, and a person has confirmed the loss
	EndedByAPIToken Ender = "api-token" // a program has ordered its destruction with an API token
	EndedByClient   Ender = "client"    // a PKCS#11 client has deleted it
	EndedByDeletion Ender = "deletion"  // a program has deleted it on one node, and the others follow
	EndedByFailure  Ender = "failure"   // its creation was not completed
)

// Confirmed reports whether a person has decided about this very key.
func (e Ender) Confirmed() bool { return e == EndedByPerson || e == EndedByLoss }

// Ender returns who has decided the order. For an older order without EndedBy, it is derived from the other fields.
func (d Destruction) Ender() Ender {
	switch {
	case d.EndedBy != "":
		return d.EndedBy
	case d.DeletedOn != "":
		return EndedByDeletion
	case d.Reason == AbandonedReason:
		return EndedByFailure
	}
	return EnderOf(By(d.By))
}

func EnderOf(a Actor) Ender {
	switch {
	case a.Kind == ByClient:
		return EndedByClient
	case a.Token != "":
		return EndedByAPIToken
	}
	return EndedByPerson
}

// Untouched reports whether all nodes that had the key have yet to destroy it.
func (d Destruction) Untouched() bool { return len(d.Nodes) > 0 && d.Open() == len(d.Nodes) }
