// This file imports the original file of a key that its slot has, but cannot copy.

package keycmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/syncpkg"
)

var errWrapped = errors.New("a wrapped key is not looked up")

// findInSlot returns the key of a slot that a key file has.
func findInSlot(ctx context.Context, a *base.App, slot string, file importFile) (api.GetKeyResponse, error) {
	if len(file.key.Private) == 0 { // a wrapped key opens only on the node that has its import key
		return api.GetKeyResponse{}, errWrapped
	}

	fingerprint := syncpkg.Key{Public: file.key.Public.DER()}.Fingerprint()
	return api.GetKey.Call(ctx, a.Client(), api.KeyRef{Slot: slot, Key: fingerprint})
}

// needsLabel refuses a file without a label. lookup is the error of findInSlot.
func needsLabel(slot string, lookup error) error {
	if api.CodeOf(lookup) == api.NotFound {
		return base.UsageError("the file has none of the keys of slot %q. To import it as a new key, add a label: programs find it by that", slot)
	}
	return base.UsageError("name the key after the file, or with --label: programs find it by that")
}

// addsNothing reports whether a file has neither a copy that the slot lacks, nor the first certificate of its key d.
func addsNothing(d api.GetKeyResponse, file importFile) bool {
	if d.Remedies != nil && d.Remedies.ImportOn != "" {
		return false
	}
	return d.Certs > 0 || len(file.key.Own) == 0
}

// importOriginal sends the file to a node that lacks the key d. The certificates in the file count only if the key has none, because the
// token may have later ones.
func importOriginal(ctx context.Context, a *base.App, d api.GetKeyResponse, n issuing.NewKey, file importFile, consent issuing.Consent) error {
	made, err := sendTo(ctx, a, d.Remedies.ImportOn, func() (issuing.Created, error) { return file.send(ctx, d.Slot, n) })
	if err != nil {
		return err
	}

	a.Result = importedKey{d.Slot, made.Label, made.Fingerprint}
	fmt.Fprintf(a.Out, "The file has the key %s, which could not be copied. It was imported on %s with the same label and ID, "+
		"and can now be copied from there.\n", base.Printable(d.Key.Label), made.Node)
	fmt.Fprintln(a.Out, d.Remedies.BackupAdvice(d.KeyCoverage))
	if made.Protection != "" {
		fmt.Fprintln(a.Out, base.Printable(made.Protection))
	}
	if n.Escrow {
		a.WarnOfEscrow(ctx, d.Slot, made.Fingerprint)
	}

	if d.Remedies.Certified || len(file.key.Own) == 0 {
		return nil
	}
	return importCertificatesOf(ctx, a, api.KeyRef{Slot: d.Slot, Key: made.Fingerprint}, file.key, consent)
}

// sendTo calls send with the client of a node, which may be this one.
func sendTo(ctx context.Context, a *base.App, node string, send func() (issuing.Created, error)) (issuing.Created, error) {
	s, err := a.MemberStatus(ctx)
	if err != nil {
		return issuing.Created{}, err
	}
	if node == s.Node {
		return send()
	}

	own := a.Node
	a.Node = own.On(node)
	defer func() { a.Node = own }()

	made, err := send()
	if err != nil {
		return made, fmt.Errorf("importing the file on %s, which lacks the key: %w", node, err)
	}
	return made, nil
}
