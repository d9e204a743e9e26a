// This file accepts receipts that are uploaded as files. A node that cannot reach the others returns its receipt for a package that
// way. Only the signature is trusted, not the person who carries the file.

package keysync

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/syncpkg"
)

// IsReceipt reports whether r starts like a receipt rather than a package. It consumes no input.
func IsReceipt(r *bufio.Reader) bool {
	first, _ := r.Peek(len(jwsPrefix))
	return string(first) == jwsPrefix
}

// jwsPrefix starts every JWS of Keyferry: the base64url of a brace and a quotation mark (RFC 7515, section 3).
const jwsPrefix = "eyJ"

// CheckReceipt verifies a receipt against this node's state: its signer, and that it is for a package of this cluster.
func (y *Receipts) CheckReceipt(r io.Reader) (syncpkg.Receipt, error) {
	receipt, _, err := y.checkReceipt(r)
	return receipt, err
}

// checkReceipt is CheckReceipt, and also returns the signed text of the receipt.
func (y *Receipts) checkReceipt(r io.Reader) (syncpkg.Receipt, string, error) {
	jws, err := readReceipt(r)
	if err != nil {
		return syncpkg.Receipt{}, "", err
	}
	receipt, err := syncpkg.VerifyReceipt(jws, y.deps.MemberKeys(y.h.Now()))
	if err != nil {
		return receipt, "", receiptError(explainNotReceipt(jws, err))
	}
	p, known := y.h.State().Packages[receipt.Package]
	if err := checkUploadedReceipt(p, known, receipt); err != nil {
		return receipt, "", receiptError(err)
	}
	return receipt, jws, nil
}

// BringReceipt verifies an uploaded receipt like CheckReceipt and records it in the cluster. A known receipt changes nothing.
func (y *Receipts) BringReceipt(ctx context.Context, caller callers.Caller, r io.Reader) (syncpkg.Receipt, error) {
	receipt, jws, err := y.checkReceipt(r)
	if err != nil {
		return receipt, err
	}

	p := y.h.State().Packages[receipt.Package]
	if !p.Awaits(receipt.Node) || p.Receipts[receipt.Node].Statement == jws {
		return receipt, nil
	}

	c := &commands.BringReceipt{Package: p.ID, Slot: p.Slot, Receipt: summarizeReceipt(receipt)}
	if fitsReplicated(jws, p) {
		c.Receipt.Statement = jws
	} else if err := y.h.Store.Put(store.Receipts, uploadedReceiptKey(p.ID, receipt.Node),
		storedReceipt{Package: p.ID, JWS: jws, Receipt: c.Receipt, Sent: true}); err != nil {
		return receipt, err
	}

	return receipt, y.h.Apply(ctx, c, caller)
}

// uploadedReceiptKey returns the store key for another node's receipt that is too long to replicate.
func uploadedReceiptKey(id, node string) string { return id + "/" + node }

func receiptError(err error) error {
	return acts.Refusing(fmt.Errorf("the receipt is refused: %w", err))
}

// explainNotReceipt refines err with the type of the file, if its first bytes identify it.
func explainNotReceipt(file string, err error) error {
	if !errors.Is(err, syncpkg.ErrMalformed) || strings.HasPrefix(file, jwsPrefix) {
		return err
	}
	if strings.HasPrefix(file, "keyferry-sync-package/") {
		return &syncpkg.Error{Kind: syncpkg.ErrMalformed, Err: errors.New("the file is a package, not a receipt")}
	}
	return explainWrongFile([]byte(file[:min(len(file), sniffLen)]), err)
}

// checkUploadedReceipt checks that a verified receipt is for a known package and comes from one of its receivers.
func checkUploadedReceipt(p model.Package, known bool, r syncpkg.Receipt) error {
	if !known {
		return fmt.Errorf("the cluster does not know package %s: it is from another cluster, or too old", r.Package)
	}
	if err := checkReceiptMatches(p, r); err != nil {
		return err
	}
	if !slices.Contains(p.Receivers, r.Node) {
		return fmt.Errorf("node %[2]s signed it, but package %[1]s was not for that node", p.ID, r.Node)
	}
	return nil
}

// checkReceiptMatches checks that r is a receipt for p, and not for another package with the same ID.
func checkReceiptMatches(p model.Package, r syncpkg.Receipt) error {
	switch {
	case r.Package != p.ID:
		return fmt.Errorf("it is about package %s, and not about %s", r.Package, p.ID)
	case r.Slot != p.Slot:
		return fmt.Errorf("it is about slot %q, and package %s is of slot %q", r.Slot, p.ID, p.Slot)
	case p.Head != "" && r.SHA256 != p.Head:
		return fmt.Errorf("it is about another file with the id of package %s: the header has the SHA-256 %s, and there stands %s", p.ID, p.Head, r.SHA256)
	}

	held := make(map[string]bool, len(p.Keys))
	for _, fp := range p.Keys {
		held[fp] = true
	}

	for _, k := range r.Keys {
		if !held[k.Fingerprint] {
			return fmt.Errorf("it tells of a key that package %s does not hold (fingerprint %.16s)", p.ID, k.Fingerprint)
		}
	}

	if len(r.Keys) != len(p.Keys) {
		return fmt.Errorf("it tells of %s, and package %s holds %d", acts.Plural(len(r.Keys), "key"), p.ID, len(p.Keys))
	}
	return nil
}

// summarizeReceipt reduces a receipt to the replicated form: counts by result, and the first error.
func summarizeReceipt(r syncpkg.Receipt) model.Receipt {
	c := model.Receipt{Node: r.Node}
	for _, k := range r.Keys {
		switch k.Result {
		case syncpkg.Imported:
			c.Imported++
		case syncpkg.AlreadyThere:
			c.Present++
		case syncpkg.Conflict:
			c.Conflicts++
		default:
			c.Failed++
			c.Why = cmp.Or(c.Why, acts.Line(k.Error))
		}
	}

	return c
}

// Untold reports whether this node has signed a receipt for a package, and the cluster has not recorded that receipt yet.
func (y *Receipts) Untold(id string) bool {
	_, told := y.h.State().Packages[id].Receipts[y.h.Name()]
	_, err := store.Get[storedReceipt](y.h.Store, store.Receipts, id)
	return !told && err == nil
}
