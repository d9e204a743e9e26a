// This file checks that a package comes from a node that this one trusts, before the import and while it runs.

package keysync

import (
	"crypto/ecdsa"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// trustChecker decides which nodes this node accepts packages from and sends packages to.
type trustChecker struct {
	h     *acts.Host
	deps  Deps
	cache receiverKeyCache
}

// checkReplacedKey refuses a package signed with a replaced identity key, unless the cluster has recorded this exact file. A holder of the
// old key cannot have created that record.
func (y *trustChecker) checkReplacedKey(head *syncpkg.Head, sha256 string) error {
	s := y.h.State()
	h := head.Header
	_, past, err := y.deps.KeyNamed(s.Nodes[h.Source], head.KeyID, y.h.Now())
	if p := s.Packages[h.ID]; err != nil || !past || (p.Source == h.Source && p.SHA256 == sha256) {
		return err
	}
	return packageError(&syncpkg.Error{Kind: syncpkg.ErrUntrusted, Err: fmt.Errorf(
		"package %s is signed with an identity key that node %s has replaced, and the cluster does not know this file: create another package on %s",
		h.ID, h.Source, h.Source)})
}

// trustAt returns a syncpkg.Trust that accepts this node and the members that it trusts.
func (y *trustChecker) trustAt(now time.Time) syncpkg.Trust {
	members := y.deps.MemberKeys(now)
	return func(clusterID, source, kid string) (*ecdsa.PublicKey, error) {
		key, err := members(clusterID, source, kid)
		if err != nil || source == y.h.Name() {
			return key, err
		}
		return key, y.checkTrusts(source)
	}
}

// checkTrusts returns an error with a remedy unless this node trusts source.
func (y *trustChecker) checkTrusts(source string) error {
	const remedy = "if it should, a security officer has to add the trust under \"Cluster\", \"Trust\". Then create another package"
	e, known := y.h.State().Edge(y.h.Name(), source)
	switch {
	case e.Holds():
		return nil
	case known:
		return fmt.Errorf("node %s no longer trusts node %s: %s removed the trust at %s; %s", y.h.Name(), source, e.By, e.Removed.UTC().Format(time.RFC3339), remedy)
	}
	return fmt.Errorf("node %s does not trust node %s; %s", y.h.Name(), source, remedy)
}

// checkCreatedAfterTrust refuses a package that predates the current trust in its source, so that restoring trust revives no package.
// It prefers the creation time that the cluster recorded, because the time of the trust is from the same clock. Otherwise it uses the
// time in the header.
func (y *trustChecker) checkCreatedAfterTrust(h syncpkg.Header) error {
	if h.Source == y.h.Name() {
		return nil
	}

	s := y.h.State()
	e, _ := s.Edge(y.h.Name(), h.Source)

	// The time in a header has only whole seconds.
	made := h.Created
	since := e.Since.Truncate(time.Second)
	if p, ok := s.Packages[h.ID]; ok && p.Source == h.Source {
		made = p.Created
		since = e.Since
	}
	if !made.Before(since) {
		return nil
	}

	return packageError(&syncpkg.Error{Kind: syncpkg.ErrUntrusted, Err: fmt.Errorf(
		"package %s was created at %s, before node %s began to trust node %s again (%s). Packages from before stay refused: create another one on %s",
		h.ID, made.UTC().Format(time.RFC3339), y.h.Name(), h.Source, e.Since.UTC().Format(time.RFC3339), h.Source)})
}

// check verifies during an import that the source and its signing key are trusted now, and were when the package was created.
func (y *trustChecker) check(head *syncpkg.Head) error {
	h := head.Header
	if _, err := y.trustAt(y.h.Now())(h.Cluster, h.Source, head.KeyID); err != nil {
		return packageError(&syncpkg.Error{Kind: syncpkg.ErrUntrusted, Err: fmt.Errorf("package %s is from %s, which is not trusted here: %w", h.ID, h.Source, err)})
	}
	return y.checkCreatedAfterTrust(h)
}

// checkImportAllowed refuses a package whose source now has a higher security level than the token here, or whose slot the HSMs replicate.
func (y *trustChecker) checkImportAllowed(h syncpkg.Header) error {
	if y.h.State().Slots[h.Slot].Sync.Mode == model.ByDevice && h.Source != y.h.Name() { // a package from this node restores a backup
		return acts.Refuse("the HSMs copy the keys of slot %q themselves, so no package is needed", h.Slot)
	}
	if err := y.h.State().CheckLevel(h.Slot, h.ID, h.Source, y.h.Name()); err != nil {
		return acts.Refusing(err)
	}
	return nil
}

// trustCheck records when a package last passed its check, and with which inputs.
type trustCheck struct {
	at     time.Time
	inputs trustInputs
}

// trustInputs holds the parts of the replicated state that decide whether a package is accepted.
type trustInputs struct {
	member        bool
	key, identity string // the source's key, and its certificate in DER
	edge          model.Edge
	made          time.Time // when the package was created, as the cluster has recorded it
}

func (y *trustChecker) inputs(h syncpkg.Header) trustInputs {
	s := y.h.State()
	n, member := s.Nodes[h.Source]
	e, _ := s.Edge(y.h.Name(), h.Source)
	return trustInputs{member, n.Key, string(n.Identity), e, s.Packages[h.ID].Created}
}

// stillTrusted runs check before each key of an import, but only once a second while the inputs are unchanged: verifying the two P-521
// signatures takes as long as importing a key.
func (r *importRun) stillTrusted() error {
	by := r.y.trust.inputs(r.pkg.Head.Header)
	now := r.y.h.Now()
	if by == r.lastCheck.inputs && now.Sub(r.lastCheck.at).Abs() < time.Second {
		return nil
	}
	if err := r.y.trust.check(r.pkg.Head); err != nil {
		return err
	}
	r.lastCheck = trustCheck{now, by}
	return nil
}
