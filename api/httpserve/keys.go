package httpserve

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/syncpkg"
)

const (
	// ListKeysTimeout limits the listing of a token's keys: 5,000 take half a second.
	ListKeysTimeout = 10 * time.Second

	// CreateKeyTimeout limits the creation of a key: RSA keys on smart cards take minutes.
	CreateKeyTimeout = 6 * time.Minute

	receiptTimeout = 5 * time.Second
)

// Receipt returns the verified receipt of a node for a package, and its JWS. It may have to ask that node.
func Receipt(ctx context.Context, m *node.Member, packageID, nodeName string) (syncpkg.Receipt, string, error) {
	ctx, cancel := context.WithTimeout(ctx, receiptTimeout)
	defer cancel()
	r, jws, err := m.Sync.Receipt(ctx, packageID, nodeName)
	if err != nil && httperr.Classify(err).Code == api.Internal {
		err = httperr.New(http.StatusServiceUnavailable, api.Unavailable, "the receipt of %s cannot be shown now: %w", nodeName, err)
	}
	if m.State().Hidden().Slot(r.Slot) {
		return syncpkg.Receipt{}, "", errNoObject
	}
	return r, jws, err
}

// ReceiptFileName returns the name under which a receipt is saved.
func ReceiptFileName(r syncpkg.Receipt) string {
	return fmt.Sprintf("receipt_%s_%s.jws", r.Package[:8], r.Node)
}
