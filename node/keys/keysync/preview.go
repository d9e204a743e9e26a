// This file opens a stored package and compares its keys with the token: which are new, already there, or in conflict with others.

package keysync

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// Preview describes the effect that importing a package would have on this node.
type Preview struct {
	Staged   coverage.Staged `json:"package"`
	Keys     []PreviewKey    `json:"keys"`
	New      int             `json:"new"`           // the number of keys that would be imported
	There    int             `json:"already_there"` // the number of keys that the token already has
	Conflict int             `json:"conflicts"`
	Refused  int             `json:"refused"`
	// Certificates is the number of certificates that would be added to keys that the token already has.
	Certificates int       `json:"certificates"`
	Updated      int       `json:"updated"`           // the number of existing keys that may get other names and certificates
	Problem      string    `json:"problem,omitempty"` // why it cannot be imported now
	Imported     time.Time `json:"imported,omitzero"` // when it was imported here before
	Apps         []string  `json:"applications"`      // the applications that would be restarted
	Clock        string    `json:"clock,omitempty"`   // how far the clock of the source is off, if it is
}

// PreviewKey is one key of a package, with the action that an import would take.
type PreviewKey struct {
	Key    coverage.KeyName `json:"key"`
	Action string           `json:"action"`        // ActionImport, ActionSkip, ActionConflict or ActionRefuse
	Why    string           `json:"why,omitempty"` // the reason for a conflict, or what is added to an existing key
	Certs  int              `json:"certificates"`
	Usage  string           `json:"usage"`
}

// Actions that an import takes for a key.
const (
	ActionImport   = "import"
	ActionSkip     = "already there"
	ActionConflict = "conflict"
	ActionRefuse   = "refused" // the package has only its certificates, and the token lacks the key
)

// open verifies a stored package again and decrypts its content.
func (y *Importer) open(s coverage.Staged) (*syncpkg.Package, error) {
	sealing, err := y.deps.Identity.Sealing()
	if err != nil {
		return nil, err
	}

	f, err := y.files.File(s)
	if err != nil {
		return nil, fmt.Errorf("the file of the package no longer exists: %w", err)
	}
	defer f.Close()

	p, err := syncpkg.Open(f, syncpkg.Opener{Receiver: y.h.Name(), Now: y.h.Now(), Trust: y.trust.trustAt(y.h.Now()), Private: sealing})
	if err != nil {
		return nil, packageError(err)
	}
	if p.Head.Header.Source == y.h.Name() && !y.fromBackup(p.Head.Header.ID, s.SHA256) {
		return nil, acts.Refuse("this node created the package")
	}
	if err := y.trust.checkCreatedAfterTrust(p.Head.Header); err != nil {
		return nil, err
	}
	return p, y.trust.checkReplacedKey(p.Head, s.SHA256)
}

// Preview opens a package and compares it with what is on the token, without changing anything.
func (y *Importer) Preview(ctx context.Context, actor model.Actor, digest string) (Preview, error) {
	s, err := y.files.Get(digest)
	if err != nil {
		return Preview{}, err
	}

	p, err := y.open(s)
	if err != nil {
		y.files.auditRefusedStored(ctx, actor, "looked at", s, err)
		return Preview{}, err
	}

	v := Preview{Staged: s, Keys: []PreviewKey{}, Apps: y.deps.Apps.Using(s.Header.Slot), Clock: y.clockNote(s.Header.Source)}
	if r, ok := y.h.State().Packages[s.Header.ID].Receipts[y.h.Name()]; ok {
		v.Imported = r.Time
	}

	objects, err := y.Here(ctx, s.Header.Slot)
	if err != nil {
		v.Problem = err.Error()
	}

	beside := y.sourceHolds(p, objects)
	reports := y.reports(s.Header.Slot)
	for _, k := range p.Content.Keys {
		name := coverage.KeyName{ID: k.ID, Label: keyforms.Label(k), Type: keyforms.Kind(k), Class: k.Class, Fingerprint: k.Fingerprint()}
		one := PreviewKey{Key: name, Certs: len(k.Certificates), Usage: strings.Join(k.Usage, ", ")}
		one.Action, one.Why = ActionFor(k, objects, beside)
		switch one.Action {
		case ActionImport:
			v.New++
		case ActionSkip:
			v.There++
			if n := len(y.missingCertificates(reports, s.Header.Slot, k, objects)); n > 0 && p.Content.Scheme != syncpkg.SchemeAttributes {
				v.Certificates += n
				one.Why = acts.Plural(n, "certificate") + " added to it"
			} else if (p.Content.Scheme == syncpkg.SchemeAttributes && v.Imported.IsZero()) || reports.Helps(s.Header.Source, y.h.Name(), name.Fingerprint) {
				v.Updated++
				one.Why = "gets the names and certificates of " + s.Header.Source + ", unless they have changed since"
			}
		case ActionRefuse:
			v.Refused++
		default:
			v.Conflict++
		}

		v.Keys = append(v.Keys, one)
	}

	slices.SortFunc(v.Keys, func(a, b PreviewKey) int {
		return cmp.Or(cmp.Compare(a.Key.Label, b.Key.Label), cmp.Compare(a.Key.ID, b.Key.ID))
	})
	return v, nil
}

// Here lists what is on the token of a slot.
func (y *Importer) Here(ctx context.Context, slot string) (hsm.Objects, error) {
	token, err := y.deps.Slots.Token(slot)
	if err != nil {
		return hsm.Objects{}, err
	}
	return token.Objects(ctx, 0, true)
}

// fromBackup reports whether a package restores a backup, the only kind that a node creates for itself.
func (y *Importer) fromBackup(id, sha256 string) bool {
	p := y.h.State().Packages[id]
	return p.Backup != nil && p.SHA256 == sha256
}

// sourceHolds returns the keys on the source's token, by fingerprint; ActionFor sees no conflict with these. It leaves out a key that
// has got the ID or label of a key in the package only on this node, because the source does not have the two side by side under that
// name.
func (y *Importer) sourceHolds(p *syncpkg.Package, here hsm.Objects) map[string]model.Held {
	h := p.Head.Header
	if h.Source == y.h.Name() {
		return BesideEachOther(p)
	}

	reports := y.h.State().Keys[h.Slot]
	names := namesOf(p.Content.Keys)
	held := reports[h.Source].List().Map()
	ids := map[string]bool{}
	labels := map[string]bool{}
	for _, id := range names.IDs {
		ids[string(id)] = true
	}

	for _, label := range names.Labels {
		labels[label] = true
	}

	for _, k := range here.Keys {
		if !ids[string(k.ID)] && !labels[k.Label] {
			continue
		}

		fp := keyforms.Fingerprint(k)
		label := hsm.Shown(k.Label)
		id := hex.EncodeToString(k.ID)
		mine := reports[y.h.Name()].List().Get(fp)
		theirs := held[fp]
		newID := id != theirs.ID && (id != mine.ID || entries.NamedLater(mine, theirs, "ID")) // the change may not be reported yet
		newLabel := label != theirs.Label && (label != mine.Label || entries.NamedLater(mine, theirs, "label"))
		if (ids[string(k.ID)] && newID) || (labels[k.Label] && newLabel) {
			held = maps.Clone(held)
			delete(held, fp)
		}
	}

	return held
}

// ActionFor decides what an import does with the key k, given the objects on the token. Another key with the same ID, or with a label
// that the two may not share, is a conflict, unless it is in beside, the keys that the source holds together with k.
func ActionFor(k syncpkg.Key, o hsm.Objects, beside map[string]model.Held) (action, why string) {
	id, label := conflictNames(k)
	fp := k.Fingerprint()
	if len(k.Wrapped) == 0 { // certificates alone
		if slices.ContainsFunc(o.Keys, func(have hsm.Key) bool { return keyforms.Fingerprint(have) == fp }) {
			return ActionSkip, ""
		}
		return ActionRefuse, "the package contains only names and certificates for it, but the key is not on the token"
	}

	action = ActionImport
	shareable := model.MayShareLabel(k.Class, k.ID)
	for _, have := range o.Keys {
		sameID := len(id) > 0 && bytes.Equal(have.ID, id)
		sameLabel := label != "" && cmp.Or(have.Label, have.Alias) == label
		if sameLabel && shareable && model.MayShareLabel(string(have.Class), hex.EncodeToString(have.ID)) {
			sameLabel = false
		}
		if identity.IsOwn(have.ID) || (!sameID && !sameLabel && !bytes.Equal(have.Public, k.Public)) { // avoids computing thousands of fingerprints
			continue
		}

		there := keyforms.Fingerprint(have)
		if there == fp {
			return ActionSkip, ""
		}
		if _, both := beside[there]; both {
			continue
		}

		switch {
		case sameID:
			action = ActionConflict
			why = fmt.Sprintf("another key with the ID %s is on the token: %s", k.ID, have.Name())
		case sameLabel:
			action = ActionConflict
			why = fmt.Sprintf("another key with the label %q is on the token (ID %x)", keyforms.Label(k), have.ID)
		}
	}

	return action, why
}

// conflictNames returns the ID and label by which a key of a package can conflict with a key on the token.
func conflictNames(k syncpkg.Key) (id []byte, label string) {
	id, label, _ = keyforms.Names(k.ID, k.Label, k.Exact) // checked when the package was opened
	return id, cmp.Or(label, keyforms.Label(k))
}

// clockNote returns a warning if the clock of a node is off, or "".
func (y *Importer) clockNote(name string) string {
	c := y.deps.Peers.Seen(name).Clock
	if !c.Past(y.deps.Settings.ClockLimit()) {
		return ""
	}
	return c.Of(name, y.h.Name()) + "; this node's clock decides whether packages and certificates are valid"
}

// BesideEachOther returns the keys of a package as a set for ActionFor. They were on one token, so they do not conflict.
func BesideEachOther(p *syncpkg.Package) map[string]model.Held {
	held := make(map[string]model.Held, len(p.Content.Keys))
	for _, k := range p.Content.Keys {
		held[k.Fingerprint()] = model.Held{}
	}
	return held
}
