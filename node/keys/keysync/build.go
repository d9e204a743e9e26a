// This file creates packages: signed and encrypted files with wrapped keys, or only their names and certificates, for other nodes.

package keysync

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Builder creates packages.
type Builder struct {
	h     *acts.Host
	deps  Deps
	trust *trustChecker
	files *Files
}

// Build creates, stores and records a package with the keys that the named nodes lack, or by default all nodes that can receive one.
// keys, if given, limits it to these fingerprints, IDs or labels.
func (y *Builder) Build(ctx context.Context, caller callers.Caller, slot string, to []string, keys ...string) (*acts.Job, error) {
	y.awaitSelfTests(ctx, slot, to)
	return y.buildPlan(ctx, caller, y.Plan, slot, to, keys)
}

// BuildCertificates is like Build, for the missing certificates of keys that the named nodes already have. It also delivers renewed
// certificates for keys that cannot leave their tokens.
func (y *Builder) BuildCertificates(ctx context.Context, caller callers.Caller, slot string, to []string, keys ...string) (*acts.Job, error) {
	return y.buildPlan(ctx, caller, y.PlanCertificates, slot, to, keys)
}

// buildPlan chooses the keys and receivers from the result of plan, asks for any required approval, and starts the job that creates
// the package.
func (y *Builder) buildPlan(ctx context.Context, caller callers.Caller, plan func(string, []string) (coverage.Plan, error),
	slot string, to, keys []string) (*acts.Job, error) {
	if err := y.deps.Keys.Look(ctx, slot); err != nil { // include keys that were just created
		return nil, err
	}

	p, err := plan(slot, to)
	if err != nil {
		return nil, err
	}
	if p, err = p.Only(y.h.State().Keys[slot][y.h.Name()].List().Map(), keys); err != nil {
		return nil, err
	}

	receivers, prints, err := choose(p, len(to) > 0)
	if err != nil {
		return nil, err
	}

	if !p.Certificates {
		if err := cmp.Or(y.checkSameScheme(slot, receivers), checkSameTypes(y.h.State(), slot, y.h.Name(), receivers, prints)); err != nil {
			return nil, err
		}
	}

	detail := p.Things(len(prints)) + " for " + receiverNames(receivers)
	if y.h.State().Covers(slot, buildAct) { // an approval is of exactly these keys for exactly these receivers
		detail += ", digest " + digestOfPlan(receivers, prints)
	}

	build := acts.Act{Caller: caller, Permission: model.MaySynchronize, Name: buildAct, Object: "slot/" + slot, Detail: detail,
		Kinds: y.h.State().KindsOf(slot, prints), Scope: model.NewScope(nil, prints...)}.Begin("")
	if y.h.State().Covers(slot, buildAct) || y.h.State().Covers(slot, "keys.restore") {
		build.Keys = model.ListOf(acts.KeysOf(y.h.State().Keys[slot][y.h.Name()], prints)...)
		build.Nodes = model.ListOf(nodesOf(receivers)...)
	}
	if err := y.h.Acts.AskFor(ctx, caller, build); err != nil {
		return nil, err
	}

	return y.h.Jobs.Start("build", "slot/"+slot, caller.Actor, func(ctx context.Context, pr *acts.Progress) error {
		return y.h.Acts.DoAs(ctx, callers.Unreviewed(caller.Actor), build, func() error {
			return y.build(ctx, callers.Unreviewed(caller.Actor), buildRequest{slot: slot, receivers: receivers, keys: prints, certs: p.Certificates}, pr)
		})
	}), nil
}

// buildAct names the creation of a package in the audit log and in policies.
const buildAct = "sync.build"

// digestOfPlan binds an approval to exactly these keys and to the keys of exactly these receivers.
func digestOfPlan(receivers []coverage.Receiver, keys []string) string {
	h := sha256.New()
	for _, r := range receivers {
		fmt.Fprintf(h, "to %q %x %d %x\n", r.Node, r.Keys.Transport, r.Keys.Seal.KEM, r.Keys.Seal.Public)
	}
	for _, k := range slices.Sorted(slices.Values(keys)) {
		fmt.Fprintf(h, "key %q\n", k)
	}
	return hex.EncodeToString(h.Sum(nil))
}

func receiverNames(receivers []coverage.Receiver) string {
	return strings.Join(nodesOf(receivers), ", ")
}

func nodesOf(receivers []coverage.Receiver) []string {
	var list []string
	for _, r := range receivers {
		list = append(list, r.Node)
	}
	return list
}

// A buildRequest specifies the content and the receivers of a package.
type buildRequest struct {
	slot      string
	receivers []coverage.Receiver
	keys      []string // fingerprints
	certs     bool     // only their certificates, for receivers that have the keys
	auto      bool     // copied automatically
}

// build exports the keys, then seals, signs, stores and records the package.
func (y *Builder) build(ctx context.Context, caller callers.Caller, o buildRequest, pr *acts.Progress) error {
	now := y.h.Now().UTC()
	slot := o.slot
	receivers := o.receivers
	h := syncpkg.Header{ID: syncpkg.NewID(), Cluster: y.h.State().Cluster.ID, Source: y.h.Name(), Slot: slot,
		Created: now, Expires: now.Add(y.deps.Settings.PackageLife())}
	from, err := y.deps.Keys.ForExport(ctx, slot, o.keys)
	if err != nil {
		return err
	}

	var closing sync.WaitGroup
	defer closing.Wait()

	var content syncpkg.Content
	if o.certs {
		content, err = exportStored(from, slot, o.keys, pr)
	} else {
		content, err = y.exportKeys(ctx, from, h, receivers, o.keys, pr, &closing)
	}
	if err != nil {
		return err
	}

	y.h.Fault("build: exported")
	if err := y.recheckReceivers(o, from, content.Scheme); err != nil {
		return err
	}

	file, err := y.seal(h, content, receivers)
	if err != nil {
		return err
	}

	staged, err := y.files.KeepFile(file, o.auto)
	if err != nil {
		return err
	}

	y.h.Fault("build: kept")
	var prints []string
	for _, k := range content.Keys {
		prints = append(prints, k.Fingerprint())
	}

	nodes := nodesOf(receivers)
	_, err = y.h.Cluster.Apply(ctx, &commands.RecordPackage{Package: model.Package{
		ID: h.ID, Slot: slot, Receivers: nodes, Keys: prints, SHA256: staged.SHA256, Head: staged.Head, Size: staged.Size, Expires: h.Expires, Auto: o.auto,
		Listed: from.State.LastReport(slot, prints),
	}}, caller)

	// A conflict means that another node has sent the keys first, or that a user has decided otherwise, so the file is not needed. But
	// if the package is recorded, the conflict only means that the command was applied twice.
	if _, recorded := y.h.State().Packages[h.ID]; o.auto && !recorded && errors.Is(err, model.Conflict) {
		return errors.Join(err, y.files.Discard(staged))
	}

	y.h.Fault("build: recorded")
	if err != nil {
		return fmt.Errorf("recording the package: %w", err)
	}

	pr.Result(staged.SHA256)
	pr.Say("package %s: %s for %s, %d bytes", h.ID, acts.Plural(len(content.Keys), "key"), strings.Join(nodes, ", "), staged.Size)
	return nil
}

// recheckReceivers refuses a package if trust, the wrapping key or a security level has changed during the export of its keys.
func (y *Builder) recheckReceivers(o buildRequest, from inventory.Listing, scheme string) error {
	slot := o.slot
	for _, r := range o.receivers {
		if !y.h.State().Trusts(r.Node, y.h.Name()) {
			return acts.Refuse("no package was created: node %s no longer trusts node %s", r.Node, y.h.Name())
		}
		if at := y.h.State().Slots[slot]; scheme == hsm.SchemeOwner &&
			(coverage.Scheme(at, y.h.Name(), r.Node) != hsm.SchemeOwner || at.WrappingKey().ID != from.State.Slots[slot].WrappingKey().ID) {
			return acts.Refuse("no package was created: the wrapping key of the slot, or the token of %s, has just changed", r.Node)
		}
		if at := y.h.State().Slots[slot]; !o.certs && at.Lowers(y.h.Name(), r.Node) {
			return acts.Refuse("no package was created: %s", at.TooLow(y.h.Name(), r.Node))
		}
	}
	return nil
}

// seal encrypts a package for its receivers, and signs it with the node's identity key.
func (y *Builder) seal(h syncpkg.Header, content syncpkg.Content, receivers []coverage.Receiver) ([]byte, error) {
	var to []syncpkg.Recipient
	for _, r := range receivers {
		recipient, err := r.Keys.Recipient()
		if err != nil {
			return nil, err
		}
		to = append(to, recipient)
	}

	pik, err := y.deps.Identity.Signer()
	if err != nil {
		return nil, err
	}

	file, err := syncpkg.Seal(h, content, to, pik)
	if err != nil {
		return nil, fmt.Errorf("encrypting the package: %w", err)
	}
	return file, nil
}

// exportKeys wraps the wanted keys inside the token, for the receivers' tokens. A network HSM destroys the package key in closing,
// so that the package need not wait for that.
func (y *Builder) exportKeys(ctx context.Context, from inventory.Listing, h syncpkg.Header, receivers []coverage.Receiver,
	wanted []string, pr *acts.Progress, closing *sync.WaitGroup) (syncpkg.Content, error) {
	var content syncpkg.Content
	token := from.Token
	objects := from.Objects
	chosen := chosenKeys(objects, wanted, func(k hsm.Key) bool { return keyforms.Obstacle(k) == "" })
	if len(chosen) == 0 {
		return content, acts.Refuse("the keys are no longer in slot %q", h.Slot)
	}

	index := from.CertificateIndex
	chosen = chosen[:countFitting(index, chosen, pr)]
	ephemeral, err := y.BindReceivers(ctx, token, h, receivers, &content)
	if err != nil {
		return content, err
	}
	if token.Profile().Networked {
		defer closing.Go(ephemeral.Close)
	} else {
		defer ephemeral.Close()
	}

	for done := 0; done < len(chosen); {
		batch := chosen[done:min(done+hsm.MaxBatch, len(chosen))]
		refs := make([]hsm.Ref, len(batch))
		for i, k := range batch {
			refs[i] = k.Ref
		}

		wrapped, err := ephemeral.Wrap(ctx, refs)
		if err != nil {
			return content, err
		}

		for i, w := range wrapped {
			key, err := keyforms.Wrapped(batch[i], w, index)
			if err != nil {
				pr.Say("key %s stays here: %v", batch[i].Name(), err)
				y.deps.Keys.Obstruct(h.Slot, keyforms.Fingerprint(batch[i]), err)
				continue
			}
			content.Keys = append(content.Keys, key)
			if content.Scheme == hsm.SchemeWhole { // this scheme has one receiver
				content.PackageKeys[0].Wrapped = append(content.PackageKeys[0].Wrapped, w.Head...)
			}
		}

		done += len(batch)
		pr.At(done, len(chosen))
	}

	if len(content.Keys) < len(chosen) {
		y.deps.Keys.Nudge()
	}
	if len(content.Keys) == 0 {
		return content, errors.New("no key could be exported; the log of the job gives the reason for each")
	}
	return content, nil
}

// countFitting returns how many of the keys fit in a package, and logs any remainder to pr.
func countFitting(index *keyforms.CertificateIndex, keys []hsm.Key, pr *acts.Progress) int {
	n := index.Fitting(keys)
	if n < len(keys) {
		pr.Say("the package is full: create another one for the remaining %s", acts.Plural(len(keys)-n, "key"))
	}
	return n
}

// BindReceivers creates the package key and binds it to the package and each receiver. The token creates the ephemeral key first,
// because that key is part of each receiver's context.
func (y *Builder) BindReceivers(ctx context.Context, token *hsm.Token, h syncpkg.Header, receivers []coverage.Receiver,
	content *syncpkg.Content) (*hsm.Export, error) {
	if slot := y.h.State().Slots[h.Slot]; coverage.Scheme(slot, h.Source, receivers[0].Node) == hsm.SchemeOwner {
		*content = syncpkg.UnderWrappingKey(nil)
		return token.ExportUnder(ctx, coverage.TestKey(slot.WrappingKey()))
	}

	scheme := cmp.Or(receivers[0].Keys.Scheme, hsm.Scheme) // all receivers have the same scheme: see checkSameScheme
	if scheme == hsm.SchemeRSA {
		scheme = cmp.Or(coverage.Scheme(y.h.State().Slots[h.Slot], h.Source, receivers[0].Node), scheme)
	}

	exp, err := token.ExportBy(ctx, scheme)
	if err != nil {
		return nil, err
	}

	content.Scheme = scheme
	content.Ephemeral = append([]byte{}, exp.Ephemeral...)
	for _, r := range receivers {
		to := hsm.Receiver{Transport: r.Keys.Transport}
		if scheme == hsm.Scheme {
			c := h.Context(r.Node, r.Keys.Transport, exp.Ephemeral)
			to.Context = c[:]
		}
		wrapped, err := exp.Address(ctx, to)
		if err != nil {
			exp.Close()
			return nil, fmt.Errorf("addressing the package to %s: %w", r.Node, err)
		}
		content.PackageKeys = append(content.PackageKeys, syncpkg.PackageKey{Receiver: r.Node, Wrapped: append([]byte{}, wrapped...)})
	}

	return exp, nil
}

// chosenKeys returns the wanted keys that satisfy fit, each once: a key may be on the token under two IDs.
func chosenKeys(o hsm.Objects, wanted []string, fit func(hsm.Key) bool) []hsm.Key {
	want := make(map[string]bool, len(wanted))
	for _, fp := range wanted {
		want[fp] = true
	}
	var chosen []hsm.Key
	for _, k := range o.Keys {
		if fp := keyforms.Fingerprint(k); want[fp] && !identity.IsOwn(k.ID) && fit(k) {
			chosen = append(chosen, k)
			delete(want, fp)
		}
	}
	return chosen
}

// checkSameScheme returns an error if the receivers need separate packages.
func (y *Builder) checkSameScheme(label string, receivers []coverage.Receiver) error {
	var each []string
	nodes := nodesOf(receivers)
	groups := byScheme(y.h.State().Slots[label], y.h.Name(), nodes, false)
	if len(groups) < 2 {
		return nil
	}

	why := "the HSMs of these nodes unwrap keys in different ways, so they need packages of their own"
	if coverage.Scheme(y.h.State().Slots[label], y.h.Name(), nodes[0]) == hsm.SchemeWhole {
		why = fmt.Sprintf("the HSM of %s wraps keys for one node at a time", y.h.Name())
	}

	for _, nodes := range groups {
		each = append(each, coverage.ListOf(nodes))
	}
	return acts.Refuse("%s. Create one for %s", why, strings.Join(each, ", and one for "))
}

// byScheme groups receivers by wrapping scheme, since a package has only one. Certificates need no scheme.
func byScheme(slot model.Slot, from string, nodes []string, certs bool) [][]string {
	if certs {
		return [][]string{nodes}
	}

	parts := map[string][]string{}
	for _, node := range nodes {
		scheme := coverage.Scheme(slot, from, node)
		if scheme == hsm.SchemeWhole { // each receiver needs its own package
			scheme += node
		}
		parts[scheme] = append(parts[scheme], node)
	}

	var list [][]string
	for _, scheme := range slices.Sorted(maps.Keys(parts)) {
		list = append(list, parts[scheme])
	}
	return list
}

// exportStored exports the names and certificates of keys for nodes that have the keys. It exports no key material, so the keys need
// not be extractable.
func exportStored(from inventory.Listing, slot string, wanted []string, pr *acts.Progress) (syncpkg.Content, error) {
	objects := from.Objects
	index := from.CertificateIndex
	found := keyforms.ByFingerprint(objects, wanted)
	chosen := make([]hsm.Key, len(wanted))
	for i, fp := range wanted {
		chosen[i] = found[fp]
	}

	var keys []syncpkg.Key
	for _, k := range chosen[:countFitting(index, chosen, pr)] {
		p := keyforms.Packaged(keyforms.Known(k))
		p.Certificates = index.Packaged(k)
		if p.Class != "" {
			keys = append(keys, p)
		}
	}

	if len(keys) == 0 {
		return syncpkg.Content{}, acts.Refuse("what was to be sent has left slot %q in the meantime", slot)
	}

	pr.At(len(keys), len(keys))
	return syncpkg.Attributes(keys), nil
}
