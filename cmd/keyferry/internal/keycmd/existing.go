// This file compares an existing key with the one that a command would create or import, for --if-not-exists.

package keycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/keyfile"
	"github.com/keyferry/keyferry/syncpkg"
)

func existingKey(ctx context.Context, a *base.App, q api.CreateKeyRequest) (*base.Existing, error) {
	if q.PIVSlot != "" {
		return nil, base.UsageError("--%s finds a key by its label, so it cannot be used with --piv-slot", base.IfNotExistsFlag)
	}

	e, d, err := keyWithLabel(ctx, a, q.Slot, q.NewKey)
	if e == nil {
		return nil, err
	}

	base.Compare(e, "--type", typeName(d), strings.ToLower(q.Type))

	// The slot may make a key non-extractable later, but only one that was created like that is accepted as staying on its device.
	extractable := slices.ContainsFunc(d.Copies, func(c coverage.KeyCopy) bool { return c.Extractable })
	if q.NotExtractable || d.Accepted != nil {
		base.Compare(e, "--non-extractable", !extractable, q.NotExtractable)
	}
	return e, nil
}

// existingImport returns nil also if the slot has the key without the certificate in the file, because the import adds that.
func existingImport(ctx context.Context, a *base.App, slot string, n issuing.NewKey, key *keyfile.Key) (*base.Existing, error) {
	e, d, err := keyWithLabel(ctx, a, slot, n)
	if e == nil {
		return nil, err
	}

	fingerprint := syncpkg.Key{Public: key.Public.DER()}.Fingerprint()
	if d.Key.Fingerprint != fingerprint {
		e.Differs("it is another key than the one in the file")
	}
	if len(key.Own) == 0 || len(e.Differences) > 0 || e.Arriving {
		return e, nil
	}
	if d.Certs == 0 {
		return nil, nil
	}

	inFile := func(stored model.CertificateSummary) bool {
		return slices.ContainsFunc(key.Own, func(c *certs.Certificate) bool { return c.SHA256() == stored.SHA256 })
	}
	if !slices.ContainsFunc(d.Copies, func(c coverage.KeyCopy) bool { return slices.ContainsFunc(c.Summaries.Items(), inFile) }) {
		e.Differs("it has another certificate than the one in the file")
	}
	return e, nil
}

// existingAES compares a wrapped AES key with the key that has its label. Only the node can identify the key in the file, so this makes a
// dry run of the import. A key that cannot be compared counts as different.
func existingAES(ctx context.Context, a *base.App, slot string, n issuing.NewKey, wrapped keywrap.WrappedKey) (*base.Existing, error) {
	e, d, err := keyWithLabel(ctx, a, slot, n)
	if e == nil {
		return nil, err
	}

	if !strings.HasPrefix(d.Key.Type, hsm.AES) {
		e.Differs("its type is %s instead of AES", d.Key.Type)
	}
	if len(e.Differences) > 0 {
		return e, nil
	}

	s, err := a.MemberStatus(ctx)
	if err != nil {
		return nil, err
	}

	q := api.ImportWrappedKeyRequest{SlotRef: api.SlotRef{Slot: slot}, NewKey: issuing.NewKey{Label: n.Label}, WrappedKey: wrapped}
	_, err = base.Foresee(ctx, a, api.ImportWrappedKey, q)
	switch refusal, _ := errors.AsType[*api.Error](err); {
	case err != nil && refusal == nil:
		return nil, err
	case err != nil && refusal.Reason == acts.KeyImported: // it is the same
	case !slices.Contains(d.Holders, s.Node):
		e.Differs("it is not on %s, so it cannot be compared with the one in the file. Run this command on a node that has it", s.Node)
	case err == nil, refusal.Reason == acts.KeyExists: // the import checks the names only after it has compared the keys
		e.Differs("it is another key than the one in the file")
	default:
		e.Differs("Keyferry cannot confirm that it is the one in the file: %v", err)
	}
	return e, nil
}

// keyWithLabel finds the key that has the label of a new one, and compares the settings that creation and import have in common.
func keyWithLabel(ctx context.Context, a *base.App, slot string, n issuing.NewKey) (e *base.Existing, d api.GetKeyResponse, err error) {
	list, err := api.ListKeys.Call(ctx, a.Client(), api.ListKeysRequest{Slot: slot, Text: n.Label})
	list = slices.DeleteFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label != hsm.Shown(n.Label) })
	if len(list) == 0 {
		return nil, d, err
	}

	if d, err = api.GetKey.Call(ctx, a.Client(), api.KeyRef{Slot: slot, Key: list[0].Key.Fingerprint}); err != nil {
		return nil, d, err
	}

	e = &base.Existing{What: fmt.Sprintf("the key %q of slot %s", n.Label, slot), Value: d}
	if len(list) > 1 {
		e.Differs("%d different keys have this label", len(list))
	}

	base.CompareGiven(e, "--id", d.Key.ID, strings.ToLower(n.ID))
	base.CompareGiven(e, "--purpose", d.Use, n.Kind)
	base.CompareGiven(e, "--escrow", !d.Escrowed.IsZero(), n.Escrow)
	if usage, known := d.Usage(); known && d.Key.Class == model.PrivateKey {
		base.CompareGiven(e, "--decrypt", usage&(hsm.UseDecrypt|hsm.UseDerive) != 0, n.Decrypt)
	}

	if err := noteWhereabouts(ctx, a, e, d); err != nil {
		return nil, d, err
	}
	return e, d, nil
}

// noteWhereabouts records whether a key is being destroyed, is on its way to this node, or stays on others.
func noteWhereabouts(ctx context.Context, a *base.App, e *base.Existing, d api.GetKeyResponse) error {
	orders, err := api.ListDestroyedKeys.Call(ctx, a.Client(), api.Page{})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(orders, func(o model.Destruction) bool { return o.Slot == d.Slot && o.Key.Fingerprint == d.Key.Fingerprint }) {
		e.Differs("it is being destroyed")
	}

	s, err := a.MemberStatus(ctx)
	if err != nil || slices.Contains(d.Holders, s.Node) {
		return err
	}

	way := d.Ways[s.Node]
	e.Arriving = (way == coverage.WayDue || way == coverage.WayGoing) && d.Failures[s.Node] == "" && len(e.Differences) == 0
	e.Note = fmt.Sprintf("It is not on %s: %s.", s.Node, strings.TrimSuffix(d.Reasons[s.Node], "."))
	return nil
}

// typeName returns the value of --type that creates a key like this one.
func typeName(d api.GetKeyResponse) string {
	name := issuing.TypeName(d.Key.Type)
	if usage, _ := d.Usage(); strings.HasPrefix(d.Key.Type, hsm.AES) && usage&hsm.UseWrap != 0 && usage&hsm.OpensWrapped == 0 {
		name += "-wrap"
	}
	return name
}
