package model

import "time"

// Datum is what the cluster knows of a public data object on a token: what it is called and which value it has, never the
// value. Where the policy of a slot lets them travel, each node tells of its own. It also describes a certificate that belongs to
// no key, with its CKA_ID as ObjectID; nodes report those whatever the policy is.
type Datum struct {
	Application string `json:"application,omitempty"` // CKA_APPLICATION, for people: cut where it is long, as are the next two
	Label       string `json:"label,omitempty"`       // CKA_LABEL
	ObjectID    string `json:"object_id,omitempty"`   // CKA_OBJECT_ID, hexadecimal
	Size        int    `json:"size"`                  // of the value
	Digest      string `json:"digest,omitempty"`      // SHA-256 of the value; empty where Obstacle is not
	Obstacle    string `json:"obstacle,omitempty"`    // why it cannot travel

	Subject string `json:"subject,omitempty"` // of a certificate
}

// Objects are the data objects of a token, or its certificates that belong to no key.
type Objects struct {
	Held    map[string]Datum     `json:"held,omitempty"`
	Gone    map[string]GoneDatum `json:"gone,omitempty"`    // those that were here, and were removed here
	Problem string               `json:"problem,omitempty"` // why no more of them can come here
}

// Objects returns the certificates without a key, or else the data objects.
func (i Inventory) Objects(certificates bool) Objects {
	if certificates {
		return i.Keyless
	}
	return Objects{i.Data, i.DataGone, i.DataProblem}
}

// SetObjects keeps empty maps of certificates nil, so that the field is left out of snapshots.
func (i *Inventory) SetObjects(certificates bool, o Objects) {
	if !certificates {
		i.Data, i.DataGone, i.DataProblem = o.Held, o.Gone, o.Problem
		return
	}
	if len(o.Held) == 0 {
		o.Held = nil
	}
	if len(o.Gone) == 0 {
		o.Gone = nil
	}
	i.Keyless = o
}

// GoneDatum is what is known of a data object that was removed on a node: this value does not come back by itself.
type GoneDatum struct {
	Digest string    `json:"digest,omitempty"`
	At     time.Time `json:"at"`
}

func (d *Datum) Validate() error {
	if (d.Digest == "") == (d.Obstacle == "") {
		return Errorf(Invalid, "data object %q: either its value is named, or why it cannot travel", Clip(d.Label))
	}
	return Check(
		Optional(d.Digest, CheckHash("digest of a data object", d.Digest)),
		CheckText("application of a data object", d.Application, MaxDataName),
		CheckText("label of a data object", d.Label, MaxDataName),
		CheckText("id of a data object", d.ObjectID, MaxDataName),
		CheckText("subject of a certificate", d.Subject, MaxDataName),
		CheckText("obstacle", d.Obstacle, MaxText),
		CheckRange("size of a data object", d.Size, 0, 1<<20),
	)
}
