package fsm

import (
	"maps"
	"slices"
	"time"
)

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

// setObjects keeps empty maps of certificates nil, so that the field is left out of snapshots.
func (i *Inventory) setObjects(certificates bool, o Objects) {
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

func (d *Datum) validate() error {
	if (d.Digest == "") == (d.Obstacle == "") {
		return Errorf(Invalid, "data object %q: either its value is named, or why it cannot travel", clip(d.Label))
	}
	return check(optional(d.Digest, checkHash("digest of a data object", d.Digest)),
		checkText("application of a data object", d.Application, MaxDataName), checkText("label of a data object", d.Label, MaxDataName),
		checkText("id of a data object", d.ObjectID, MaxDataName), checkText("subject of a certificate", d.Subject, MaxDataName),
		checkText("obstacle", d.Obstacle, maxText), checkRange("size of a data object", d.Size, 0, 1<<20))
}

// ReportData is what changed in the public data objects that a node holds in a slot.
type ReportData struct {
	Slot    string           `json:"slot"`
	Put     map[string]Datum `json:"put,omitempty"` // by the hash of all names
	Remove  []string         `json:"remove,omitempty"`
	Problem string           `json:"problem,omitempty"` // why the token takes no more of them

	Certificates bool `json:"certificates,omitempty"` // it is about certificates without a key instead, each by its SHA-256
}

func (c *ReportData) Kind() string               { return "data.report" }
func (c *ReportData) rules() rules               { return report(naming(c.Slot)) }
func (c *ReportData) describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportData) validate() error {
	for _, name := range sorted(c.Put) {
		d := c.Put[name]
		if err := check(checkHash("name of a data object", name), d.validate()); err != nil {
			return err
		}
	}
	return check(checkEach(c.Remove, func(name string) error { return checkHash("name of a data object", name) }),
		checkLabel(c.Slot), checkText("problem", c.Problem, maxText),
		checkRange("number of data objects", len(c.Put), 0, MaxData), checkRange("number of removed data objects", len(c.Remove), 0, MaxData))
}

func (c *ReportData) apply(s *State, m Meta) error {
	if _, _, err := s.seat(c.Slot, m.Node); err != nil {
		return err
	}
	inv := s.Keys[c.Slot][m.Node]
	data, gone := map[string]Datum{}, map[string]GoneDatum{}
	maps.Copy(data, inv.Objects(c.Certificates).Held)
	maps.Copy(gone, inv.Objects(c.Certificates).Gone)
	for _, name := range c.Remove {
		if d, was := data[name]; was && (d.Obstacle == "" || !c.Certificates) { // one that is never copied must not displace others
			gone[name] = GoneDatum{d.Digest, m.Time}
		}
		delete(data, name)
	}
	for name, d := range c.Put {
		data[name] = d
		delete(gone, name)
	}
	if len(data) > MaxData {
		return refuse("data-full", c.Slot, m.Node, len(data), MaxData)
	}
	for len(gone) > MaxData { // the oldest memory goes
		delete(gone, slices.MinFunc(sorted(gone), func(a, b string) int { return gone[a].At.Compare(gone[b].At) }))
	}
	inv.setObjects(c.Certificates, Objects{data, gone, c.Problem})
	s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], m.Node, inv))
	return nil
}
