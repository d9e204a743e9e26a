package webconf

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/explain"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/console/keylist"
	"github.com/keyferry/keyferry/internal/keys/p11uri"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/webconf/paths"
)

type keyView struct {
	Key     coverageRow
	Details coverage.KeyDetails
	Now     time.Time
	Holder  string // a node on which the key can be used now, this one if possible; empty if there is none
	Node    string // this one
	Closed  bool   // this node has the key, but its slot is not active here
	Named   bool   // the key has not the same label and ID on all nodes
	Decide  []situation.Decision
	Cert    keylist.Certified
	Request *issuing.PendingRequest
	Escrow  bool // it can be taken into escrow here

	NotOnToken bool // applications do not find its certificate on this node's token
	Vanished   bool // it had a certificate, and no node has one now

	Updating bool // its new names or certificates are being copied

	BackedUp catalog.Fallback
	Backup   words.Mark
	Sealing  string // what it waits for before it is made non-extractable
	Unmet    cluster.Unmet

	Revoked *issuing.Revoked   // of its current certificate
	CRL     *issuing.CRLStatus // nil unless it is the key of a CA

	Purposes []choice // that it can be given

	Programs programTable
	Access   explain.Answer
	History  []keylist.Event
	URI      string // empty if this node does not know the names on the token
	NoLabel  bool   // the URI lacks the label, because the token cannot be read
}

// Acceptable reports whether a person can accept that the key stays in its HSM.
func (v keyView) Acceptable() bool {
	return v.Key.Stuck() || len(v.Details.Copies) > 0 && v.BackedUp.Cause == catalog.Stays && !v.Key.Leaves()
}

// theKey is the slot and the fingerprint that the address names.
func (c *call) theKey() (slot, fingerprint string) { return c.Param("label"), c.Param("fingerprint") }

func (c *call) keyDetails() (coverage.KeyDetails, error) { return c.details(c.theKey()) }

func (c *call) details(slot, fingerprint string) (coverage.KeyDetails, error) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	return c.m.Keys.Details(ctx, slot, fingerprint)
}

// keyPage tells of one key what the matrix has no room for.
func keyPage(c *call) error { return showKey(c, newForm("accept", nil)) }

func showKey(c *call, f *form) error {
	if k, absent := c.absentKey(); absent {
		return c.show(absentKeyPage(k, f))
	}
	d, err := c.keyDetails()
	if err != nil {
		return err
	}
	v := newKeyView(c.look(), d)
	v.Programs = newProgramTable(c.look(), d.Slot, programsOfKey(c.look(), d.Slot, d.Key.Fingerprint), c.m.Signing)
	if v.Closed {
		d.OwnLabel = c.m.Issuing.Label(d.Slot, d.Key.Fingerprint)
	}
	v.NoLabel = d.Problem != "" && d.OwnLabel == "" && d.Key.Label != ""
	v.URI = keyURI(d, c.m.Slots.TokenLabel(d.Slot), v.Node)
	if v.Request, err = c.pendingRequest(); err != nil {
		return err
	}
	if c.keepsCertificatesOf(d.Slot) {
		ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
		defer cancel()
		status, err := c.m.Issuing.Status(ctx, d.Slot, d.Key.Fingerprint)
		v.NotOnToken = err == nil && status.NotOnToken
	}
	if list, err := c.m.CRLs.Status(d.Slot, d.Key.Fingerprint); err == nil && (list.Settings.On || v.Cert.Current() != nil && v.Cert.Current().CA) {
		v.CRL = &list
	}
	// The page updates itself only while the key or its names are being copied or backed up, because each update reads the token.
	underway := len(d.Ways) > 0 || d.Incomplete() && c.m.State().Slots[d.Slot].Sync.ByItself() || v.BackupFollows()
	return c.show(page{Name: "key", Title: "Key " + situation.KeyName(d.Key), Nav: "/keys", Live: underway, Form: f, Data: v})
}

func newKeyView(s *situation.Situation, d coverage.KeyDetails) keyView {
	v := keyView{Key: newCoverageRow(s, keyRowStart{KeyCoverage: &d.KeyCoverage, Copies: keylist.CopiesOf(s, &d.KeyCoverage)}, false), Details: d, Now: s.Now, Node: s.Node, Decide: s.Decisions(d.Slot, d.Key.Fingerprint)}
	v.Cert, v.Holder, v.History = keylist.New(s).Certified(&d.KeyCoverage), activeOn(s, d.Slot, d.Holders), keylist.History(s.State, &d.KeyCoverage, historyRows)
	v.BackedUp, v.Sealing = catalog.FallbackOf(s.State, d.Slot, d.Key.Fingerprint), keysync.SealWaits(s.State, d.Slot, d.Key.Fingerprint)
	v.Backup, v.Updating = s.BackupMark(v.BackedUp.Key), s.Updating(&d.KeyCoverage)
	if v.Updating {
		v.Details.Unlike = slices.DeleteFunc(slices.Clone(d.Unlike), func(u coverage.Unlike) bool { return u.Attribute == "label" || u.Attribute == "ID" })
	}
	_, v.Vanished = s.State.VanishedCertificate(d.Slot, d.Key.Fingerprint)
	v.Revoked, v.Unmet = s.RevokedKey(d.Slot, d.Key.Fingerprint), s.State.UnmetOf(d.Slot, d.Key.Fingerprint)
	v.Closed = slices.Contains(d.Holders, s.Node) && !slices.Contains(openSlots(s), d.Slot)
	v.Access, v.Purposes = s.WhoCan().Key(d.Slot, d.Key.Fingerprint), otherPurposes(s.State, d.Slot, d.Key.Class, d.Key.Fingerprint)
	for _, copy := range d.Copies {
		v.Escrow = v.Escrow || copy.Node == s.Node && copy.Class == cluster.PrivateKey && s.State.Slots[d.Slot].Domain.ID == "" &&
			s.State.Escrow.ActiveMaster() != "" && s.State.KeyKind(d.Slot, d.Key.Fingerprint) != cluster.UseEscrow
		v.Named = v.Named || copy.Label != d.Key.Label || copy.ID != d.Key.ID
	}
	return v
}

// Confirmed returns the nodes that have the key now, without those whose copy matches by name only.
func (v keyView) Confirmed() situation.SomeNodes {
	return slices.DeleteFunc(slices.Clone(v.Key.Holders), func(node string) bool {
		p := v.Key.Nodes[node]
		return p != coverage.Present && (p != coverage.Incomplete || !v.Updating) || slices.Contains(v.Key.Unverified, node)
	})
}

// Update says which nodes still have the earlier names or certificates of a key that is being updated.
func (v keyView) Update() string {
	var nodes situation.SomeNodes
	what, have := "certificates", "have"
	for _, c := range v.Details.Copies {
		if v.Key.Nodes[c.Node] == coverage.Incomplete {
			if nodes = append(nodes, c.Node); c.Label != v.Key.Key.Label || c.ID != v.Key.Key.ID {
				what = "name"
			}
		}
	}
	if len(nodes) == 1 {
		have = "has"
	}
	return fmt.Sprintf("%s still %s its earlier %s. The change is being copied.", nodes, have, what)
}

// BackupFollows reports whether the key has just changed, and its automatic backup is not stored yet.
func (v keyView) BackupFollows() bool { return v.BackedUp.Wanting() && v.Backup.Tone == words.Mute }

// CRLMark returns the state of the key's revocation list.
func (v keyView) CRLMark() words.Mark { return crlMark(*v.CRL) }

// Copy is what a node holds; zero where it has not the key.
func (v keyView) Copy(name string) coverage.KeyCopy {
	for _, copy := range v.Details.Copies {
		if copy.Node == name {
			return copy
		}
	}
	return coverage.KeyCopy{}
}

// Remembered returns what this node read earlier of a certificate that no node has described, or nil.
func (v keyView) Remembered(digest string) *issuing.Brief {
	for _, b := range v.Cert.Own {
		if strings.HasPrefix(b.SHA256, digest) {
			return b
		}
	}
	return nil
}

// CertificatePath is the address of the key's certificate page, on a node that can read the certificate. It is empty if there is none.
func (v keyView) CertificatePath() string {
	if v.Holder == "" || v.Key.Key.Class != cluster.PrivateKey {
		return ""
	}
	return pathOn(v.Node, v.Holder, paths.Certificate(v.Key.Slot, v.Key.Key.Fingerprint))
}

// keyURI returns the PKCS#11 URI of a node's copy of a key. It has the label only if that was read from the token, because the cluster
// lists labels in a form for people.
func keyURI(d coverage.KeyDetails, token, node string) string {
	i := slices.IndexFunc(d.Copies, func(c coverage.KeyCopy) bool { return c.Node == node })
	if i < 0 {
		return ""
	}
	u := p11uri.URI{Token: token, Object: d.OwnLabel, Type: "private"}
	if d.Key.Class == cluster.SecretKey {
		u.Type = "secret-key"
	}
	if id, err := hex.DecodeString(d.Copies[i].ID); err == nil { // a very long one is shortened
		u.ID = string(id)
	}
	if u.ID == "" && u.Object == "" {
		return ""
	}
	return u.String()
}
