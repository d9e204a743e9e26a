// Package keysync exchanges keys with other nodes: it creates, verifies and imports packages, and signs receipts.
package keysync

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/hpke"
	"crypto/x509"
	"io"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/syncpkg"
)

// Sync exchanges keys with other nodes. Each of its parts does one job.
type Sync struct {
	*Files     // package files that this node keeps
	*Builder   // creates packages
	*Importer  // puts the keys of packages on tokens
	*Receipts  // signs and fetches receipts
	*Decisions // applies users' decisions about automatic copying
	*engine    // copies keys automatically
}

// Deps holds the dependencies of Sync on the rest of the node.
type Deps struct {
	Dir      string      // the data directory
	Full     func() bool // whether the disk has no room for packages
	Slots    Slots
	Keys     *inventory.Keys
	Peers    Peers
	Identity Identity
	Settings Settings
	Apps     Apps

	// Unreported reports whether the cluster does not know the mode of a token yet. It may be nil.
	Unreported func(slot string) bool

	CatchUp func(context.Context) bool // reports whether the state is current; may be nil
	// MemberKeys returns a Trust that accepts the signatures of current members.
	MemberKeys func(now time.Time) syncpkg.Trust
	// KeyNamed returns a member's identity key by its thumbprint, and whether it has since been replaced.
	KeyNamed func(n model.Node, kid string, now time.Time) (key *ecdsa.PublicKey, past bool, err error)
}

// Slots are the slots of this node.
type Slots interface {
	IsOpen(slot string) bool
	Token(slot string) (*hsm.Token, error) // of an open slot
	FixedKeys(slot string) bool            // the module lets no key be changed
}

// Peers are the other nodes.
type Peers interface {
	Seen(node string) acts.Seen
	Get(ctx context.Context, node, path string, read func(io.Reader) error) error
	Client() *http.Client
}

// Identity provides the node's signing key, its sealing key and the owner certificates.
type Identity interface {
	Signer() (crypto.Signer, error)
	Sealing() (hpke.PrivateKey, error)
	Owners() []*x509.Certificate
}

// Settings provides the cluster's settings.
type Settings interface {
	PackageLife() time.Duration
	ClockLimit() time.Duration
}

// Apps restarts the applications that use a slot after keys arrive.
type Apps interface {
	Using(slot string) []string
	RestartUsers(ctx context.Context, slot string, pr *acts.Progress) []acts.RestartResult
	RestartUsersSoon(slot string, pr *acts.Progress)
}

// New returns the Sync of a node.
func New(h *acts.Host, deps Deps) *Sync {
	trust := &trustChecker{h: h, deps: deps, cache: receiverKeyCache{seen: map[[3]string]verifiedKeys{}}}
	files := &Files{h: h, deps: deps, trust: trust, staging: make(chan struct{}, maxStaging),
		refusals: refusalLimiter{audited: map[refusalKey]time.Time{}, spans: map[model.Actor]refusalWindow{}}}
	builder := &Builder{h: h, deps: deps, trust: trust, files: files}
	receipts := &Receipts{h: h, deps: deps, trust: trust}
	imports := &Importer{h: h, deps: deps, trust: trust, files: files, receipts: receipts,
		importLocks: importLocks{busy: map[string]bool{}, retry: map[string]backoffState{}}}
	e := &engine{h: h, deps: deps, trust: trust, files: files, builder: builder, receipts: receipts, imports: imports, tasks: newScheduler()}
	e.transferer = e
	return &Sync{files, builder, imports, receipts, &Decisions{h: h, deps: deps}, e}
}
