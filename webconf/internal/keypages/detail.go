package keypages

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/coverage/sealing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/pki/p11uri"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
)

// A KeyView is the data of a key's page.
type KeyView struct {
	Key     KeyRow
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

	Waiting []model.Approval // the requests for approval that name it

	NotOnToken bool // applications do not find its certificate on this node's token
	Vanished   bool // it had a certificate, and no node has one now

	Remedies *issuing.Remedies // nil unless no node can copy it

	Updating bool // its new names or certificates are being copied

	BackedUp catalog.Fallback
	Backup   words.Mark
	Sealing  string // what it waits for before it is made non-extractable
	Ordered  string // who has ordered that
	Unmet    model.Unmet

	Revoked *issuing.Revoked   // of its current certificate
	CRL     *issuing.CRLStatus // nil unless it is the key of a CA

	Purposes []base.Choice // that it can be given

	Programs clientpages.ProgramTable
	Access   explain.Answer
	Exports  ExportCard
	History  []keylist.Event
	URI      string // empty if this node does not know the names on the token
	NoLabel  bool   // the URI lacks the label, because the token cannot be read

	InClosedSlot bool // on every node that could show it
}

// Acceptable reports whether a person can accept that the key stays in its HSM.
func (v KeyView) Acceptable() bool {
	return v.Key.Stuck() || len(v.Details.Copies) > 0 && v.BackedUp.Cause == catalog.Stays && !v.Key.Leaves()
}

func keyDetails(c *base.Call) (coverage.KeyDetails, error) {
	slot, fingerprint := c.KeyInPath()
	return detailsOf(c, slot, fingerprint)
}

func detailsOf(c *base.Call, slot, fingerprint string) (coverage.KeyDetails, error) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	return c.Member.Keys.Details(ctx, slot, fingerprint)
}

// keyPage tells of one key what the matrix has no room for.
func keyPage(c *base.Call) error { return ShowKey(c, base.NewForm("accept", nil)) }

// ShowKey answers with the page of the key in the path.
func ShowKey(c *base.Call, f *base.Form) error {
	if k, absent := absentKey(c); absent {
		return c.Show(AbsentKeyPage(k, f, recipientsOf(c.Member.State(), k.Key.Fingerprint)...))
	}
	d, err := keyDetails(c)
	if err != nil {
		return err
	}
	v := NewKeyView(c.LoadSituation(), d)
	v.Exports.Refusals = exportRefusals(c.LoadSituation(), c.Actor, d.Slot, d.Key.Fingerprint)
	v.Programs = clientpages.NewProgramTable(c.LoadSituation(), d.Slot, clientpages.ProgramsOfKey(c.LoadSituation(), d.Slot, d.Key.Fingerprint), c.Member.Signing)
	v.Remedies = c.Member.Issuing.RemediesFor(d.Slot, d.Key.Fingerprint, c.Member.Peers.Answers)
	if v.Closed {
		d.OwnLabel = c.Member.Issuing.Label(d.Slot, d.Key.Fingerprint)
	}
	v.NoLabel = d.Problem != "" && d.OwnLabel == "" && d.Key.Label != ""
	v.URI = keyURI(d, c.Member.Slots.TokenLabel(d.Slot), v.Node)
	if v.Request, err = PendingRequest(c); err != nil {
		return err
	}
	if KeepsCertificatesOf(c, d.Slot) {
		ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
		defer cancel()
		status, err := c.Member.Issuing.Status(ctx, d.Slot, d.Key.Fingerprint)
		v.NotOnToken = err == nil && status.NotOnToken
	}
	if list, err := c.Member.CRLs.Status(d.Slot, d.Key.Fingerprint); err == nil && (list.Settings.On || v.Cert.Current() != nil && v.Cert.Current().CA) {
		v.CRL = &list
	}
	// The page updates itself only while the key or its names are being copied or backed up, because each update reads the token.
	underway := len(d.Ways) > 0 || d.Incomplete() && c.Member.State().Slots[d.Slot].Sync.ByItself() || v.BackupFollows()
	return c.Show(base.Page{Name: "key", Title: "Key " + situation.KeyName(d.Key), Nav: "/keys", Live: underway, Form: f, Data: v})
}

// NewKeyView returns the data of a key's page.
func NewKeyView(s *situation.Situation, d coverage.KeyDetails) KeyView {
	v := KeyView{Details: d, Now: s.Now, Node: s.Node, Decide: s.Decisions(d.Slot, d.Key.Fingerprint)}
	v.Waiting = approvals.WaitingOnKey(s.State, d.Slot, d.Key.Fingerprint, s.Now)
	v.Key = KeyRow{KeyCoverage: &d.KeyCoverage, Copies: keylist.CopiesOf(s, &d.KeyCoverage).WithoutRepeats()}
	v.Key.addNodes(s, false)
	v.Cert, v.Holder, v.History = keylist.New(s).Certified(&d.KeyCoverage), ActiveOn(s, d.Slot, d.Holders), keylist.History(s.State, &d.KeyCoverage, historyRows)
	v.BackedUp, v.Sealing = catalog.FallbackOf(s.State, d.Slot, d.Key.Fingerprint), keysync.SealWaits(s.State, d.Slot, d.Key.Fingerprint)
	order, _ := sealing.OrderOf(s.State, d.Slot, d.Key.Fingerprint)
	v.Ordered = words.SealOrdered(order.SealOrder)
	v.Backup, v.Updating = s.BackupMark(v.BackedUp.Key), s.Updating(&d.KeyCoverage)
	if v.Updating {
		v.Details.Unlike = slices.DeleteFunc(slices.Clone(d.Unlike), func(u coverage.Unlike) bool { return u.Attribute == "label" || u.Attribute == "ID" })
	}
	_, v.Vanished = s.State.VanishedCertificate(d.Slot, d.Key.Fingerprint)
	v.Revoked, v.Unmet = s.RevokedKey(d.Slot, d.Key.Fingerprint), s.State.UnmetOf(d.Slot, d.Key.Fingerprint)
	v.InClosedSlot = s.IsInClosedSlot(&d.KeyCoverage)
	v.Closed = slices.Contains(d.Holders, s.Node) && !slices.Contains(OpenSlots(s), d.Slot)
	v.Access, v.Purposes = s.WhoCan().Key(d.Slot, d.Key.Fingerprint), otherPurposes(s.State, d.Slot, d.Key.Class, d.Key.Fingerprint)
	v.Exports = newExportCard(s, d.Slot, d.Key.Fingerprint, v.Holder)
	for _, copy := range d.Copies {
		v.Escrow = v.Escrow || (copy.Node == s.Node && s.State.Slots[d.Slot].Domain.ID == "" &&
			s.State.Escrow.ActiveMaster() != "" && s.State.KeyKind(d.Slot, d.Key.Fingerprint) != model.UseEscrow)
		v.Named = v.Named || copy.Label != d.Key.Label || copy.ID != d.Key.ID
	}
	return v
}

// Confirmed returns the nodes that have the key now, without those whose copy matches by name only.
func (v KeyView) Confirmed() situation.SomeNodes {
	return slices.DeleteFunc(slices.Clone(v.Key.Holders), func(node string) bool {
		p := v.Key.Nodes[node]
		return p != coverage.Present && (p != coverage.Incomplete || !v.Updating) || slices.Contains(v.Key.Unverified, node)
	})
}

// Update says which nodes still have the earlier names or certificates of a key that is being updated.
func (v KeyView) Update() string {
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
func (v KeyView) BackupFollows() bool { return v.BackedUp.Wanting() && v.Backup.Tone == words.Mute }

// CRLMark returns the state of the key's revocation list.
func (v KeyView) CRLMark() words.Mark { return CRLMark(*v.CRL) }

// Copy is what a node holds; zero where it has not the key.
func (v KeyView) Copy(name string) coverage.KeyCopy {
	for _, copy := range v.Details.Copies {
		if copy.Node == name {
			return copy
		}
	}
	return coverage.KeyCopy{}
}

// Remembered returns what this node read earlier of a certificate that no node has described, or nil.
func (v KeyView) Remembered(digest string) *issuing.Brief {
	for _, b := range v.Cert.Own {
		if strings.HasPrefix(b.SHA256, digest) {
			return b
		}
	}
	return nil
}

// CertificatePath is the address of the key's certificate page, on a node that can read the certificate. It is empty if there is none.
func (v KeyView) CertificatePath() string {
	if v.Holder == "" || v.Key.Key.Class != model.PrivateKey {
		return ""
	}
	return base.PathOn(v.Node, v.Holder, paths.Certificate(v.Key.Slot, v.Key.Key.Fingerprint))
}

// keyURI returns the PKCS#11 URI of a node's copy of a key. It has the label only if that was read from the token, because the cluster
// lists labels in a form for people.
func keyURI(d coverage.KeyDetails, token, node string) string {
	i := slices.IndexFunc(d.Copies, func(c coverage.KeyCopy) bool { return c.Node == node })
	if i < 0 {
		return ""
	}
	u := p11uri.URI{Token: token, Object: d.OwnLabel, Type: "private"}
	if d.Key.Class == model.SecretKey {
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

// KeepsCertificatesOf reports whether the open token of a slot stores no certificates, so that Keyferry keeps them.
func KeepsCertificatesOf(c *base.Call, slot string) bool {
	token, err := c.Member.Slots.Token(slot)
	return err == nil && (token.Profile().NoCertificates || c.Member.State().Slots[slot].Seats[c.Member.Name()].NoCertificates)
}

// PendingRequest returns the certificate request that waits for the key in the path, or nil.
func PendingRequest(c *base.Call) (*issuing.PendingRequest, error) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	slot, fp := c.KeyInPath()
	return c.Member.Issuing.Pending(ctx, slot, fp)
}

// CRLMark returns the state of a CA's revocation list.
func CRLMark(s issuing.CRLStatus) words.Mark {
	switch {
	case !s.Settings.On && s.Unlisted > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Off, and lacks " + words.Plural(s.Unlisted, "revocation")}
	case !s.Settings.On:
		return words.Mark{}
	case s.Unconfirmed:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "May be outdated"}
	case s.Current == nil:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "No CRL yet"}
	case s.Current.Expired:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Expired"}
	case s.KeyGone:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Last CRL: the key is gone"}
	case s.CAInvalid:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "No valid CA certificate"}
	case s.Unlisted > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Lacks " + words.Plural(s.Unlisted, "revocation")}
	case s.Current.Due:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "New CRL due"}
	case s.Uncovered > 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Does not cover " + words.Plural(s.Uncovered, "revoked certificate")}
	}
	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Current"}
}
