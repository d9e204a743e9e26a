// This file handles receipts: the signed statements in which a receiver reports the result for each key of a package.

package keysync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/syncpkg"
)

// Receipts signs, stores and fetches the receipts for packages.
type Receipts struct {
	h           *acts.Host
	deps        Deps
	trust       *trustChecker
	allRecorded atomic.Bool // all local receipts are recorded in the cluster; false until checked
}

// A storedReceipt is a receipt in this node's store.
type storedReceipt struct {
	Package string
	JWS     string
	Receipt model.Receipt
	Sent    bool     // the cluster has recorded the receipt
	Back    []string `json:",omitempty"` // see commands.RecordReceipt
}

// maxReplicated is the size of the largest receipt that is replicated in full. Other nodes fetch a longer one from the node that
// stores it.
const maxReplicated = 60 << 10

// maxReplicatedPerPackage bounds all receipts of one package: the cluster keeps 2,000 packages, each with up to a hundred receivers.
const maxReplicatedPerPackage = 256 << 10

// fitsReplicated reports whether a receipt is small enough to replicate in full.
func fitsReplicated(jws string, p model.Package) bool {
	return len(jws) <= min(maxReplicated, maxReplicatedPerPackage/max(len(p.Receivers), 1))
}

// sendReceipt signs and stores a receipt, then records it in the cluster. If recording fails, flushReceipts retries it.
func (y *Receipts) sendReceipt(ctx context.Context, p *syncpkg.Package, rep *acts.ImportReport) error {
	pik, err := y.deps.Identity.Signer()
	if err != nil {
		return err
	}

	h := p.Head.Header
	receipt := syncpkg.Receipt{Cluster: h.Cluster, Package: h.ID, SHA256: p.Head.Digest(), Node: y.h.Name(), Slot: h.Slot, Time: time.Now().UTC(), Keys: rep.Keys}
	jws, err := syncpkg.SignReceipt(receipt, pik)
	if err != nil {
		return err
	}

	kept := storedReceipt{Package: h.ID, JWS: jws, Receipt: summarizeReceipt(receipt)}
	kept.Receipt.Unkept = rep.Unkept
	if b := y.h.State().Packages[h.ID].Backup; b != nil {
		for _, k := range rep.Keys {
			if (k.Result == syncpkg.Imported || k.Result == syncpkg.AlreadyThere) && slices.Contains(b.Destroyed, k.Fingerprint) {
				kept.Back = append(kept.Back, k.Fingerprint)
			}
		}
	}

	if fitsReplicated(jws, y.h.State().Packages[h.ID]) {
		kept.Receipt.Statement = jws
	}
	if old, err := store.Get[storedReceipt](y.h.Store, store.Receipts, h.ID); err == nil && rep.Imported == 0 && old.Receipt.Imported > 0 {
		rep.Receipt = old.Sent // keep the proofs of the first import
		return nil
	}
	if err := y.h.Store.Put(store.Receipts, h.ID, kept); err != nil {
		return err
	}
	if err := y.recordReceipt(ctx, kept); err != nil {
		y.h.Log.Warn("the cluster does not know a receipt yet", "package", h.ID, "error", err)
		return nil
	}
	rep.Receipt = true
	return nil
}

// recordReceipt records a stored receipt in the cluster, and marks it as sent.
func (y *Receipts) recordReceipt(ctx context.Context, k storedReceipt) error {
	told := &commands.RecordReceipt{Package: k.Package, Receipt: k.Receipt, Back: model.ListOf(k.Back...)}
	_, err := y.h.Cluster.Apply(ctx, told, y.h.Self())
	if err != nil && !errors.Is(err, model.NotFound) { // not found: the record of the package was forgotten
		y.allRecorded.Store(false)
		return err
	}

	k.Sent = true
	err = y.h.Store.Put(store.Receipts, k.Package, k)
	if err != nil {
		y.allRecorded.Store(false)
	}
	return err
}

// flushReceipts records the receipts that the cluster does not have yet. It reads all stored receipts, so it returns early if none
// is pending.
func (y *Receipts) flushReceipts(ctx context.Context) error {
	if y.allRecorded.Swap(true) {
		return nil
	}
	kept, err := store.All[storedReceipt](y.h.Store, store.Receipts)
	for _, k := range kept {
		if err == nil && !k.Sent {
			err = y.recordReceipt(ctx, k)
		}
	}
	if err != nil {
		y.allRecorded.Store(false)
	}
	return err
}

// Receipt returns a node's receipt for a package, given by ID or file digest, verified against this node's state. It also finds this
// node's own receipts that the cluster has not recorded.
func (y *Receipts) Receipt(ctx context.Context, id, node string) (syncpkg.Receipt, string, error) {
	p := y.recordOf(id)
	r, ok := p.Receipts[node]
	if !ok && node == y.h.Name() {
		own, err := store.Get[storedReceipt](y.h.Store, store.Receipts, cmp.Or(p.ID, id))
		r = model.Receipt{Node: node, Statement: own.JWS}
		ok = err == nil
	}

	if !ok {
		message := fmt.Sprintf("there is no receipt of node %s for package %s", node, id)
		return syncpkg.Receipt{}, "", acts.Refusing(&model.Error{Code: model.NotFound, Message: message})
	}

	jws := r.Statement
	if jws == "" {
		var err error
		if jws, err = y.fetchReceipt(ctx, p.ID, node, cmp.Or(r.At, node)); err != nil {
			return syncpkg.Receipt{}, "", err
		}
	}

	receipt, err := syncpkg.VerifyReceipt(jws, y.deps.MemberKeys(y.h.Now()))
	if err == nil && receipt.Node != node {
		err = fmt.Errorf("the receipt is of node %s, and not of %s", receipt.Node, node)
	}
	if err == nil && p.ID != "" {
		err = checkReceiptMatches(p, receipt)
	}
	return receipt, jws, err
}

// recordOf returns the cluster's record of a package, given by ID or file digest.
func (y *Receipts) recordOf(id string) model.Package {
	s := y.h.State()
	if p, ok := s.Packages[id]; ok {
		return p
	}
	for _, p := range s.Packages {
		if p.SHA256 == id {
			return p
		}
	}
	return model.Package{}
}

// fetchReceipt gets a receipt that is too long to replicate. node has signed it, and at is the node that stores it: the same one, or
// the one to which it was uploaded.
func (y *Receipts) fetchReceipt(ctx context.Context, id, node, at string) (string, error) {
	key := id
	path := ReceiptPath + id
	if at != node {
		key = uploadedReceiptKey(id, node)
		path = path + "?of=" + node
	}
	if at == y.h.Name() {
		k, err := store.Get[storedReceipt](y.h.Store, store.Receipts, key)
		return k.JWS, err
	}

	var jws []byte
	err := y.deps.Peers.Get(ctx, at, path, func(r io.Reader) (err error) {
		jws, err = io.ReadAll(io.LimitReader(r, syncpkg.MaxReceipt))
		return err
	})
	return string(jws), err
}

// ReceiptPath is the route at which nodes serve receipts. The ID of the package follows it.
const ReceiptPath = "/node/v1/receipt/"

// ServeReceipt serves another node a receipt that is too long to replicate.
func (y *Receipts) ServeReceipt(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("id")
	if of := r.URL.Query().Get("of"); of != "" { // an uploaded receipt of another node
		key = uploadedReceiptKey(key, of)
	}
	kept, err := store.Get[storedReceipt](y.h.Store, store.Receipts, key)
	if err != nil {
		http.Error(w, "no such receipt", http.StatusNotFound)
		return
	}
	io.WriteString(w, kept.JWS)
}
