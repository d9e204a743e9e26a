package acts

import (
	"time"

	"github.com/keyferry/keyferry/syncpkg"
)

// An ImportReport is the result of importing a package.
type ImportReport struct {
	Package   string              `json:"package"` // the ID of the package
	Slot      string              `json:"slot"`
	Imported  int                 `json:"imported"`          // the number of keys that were imported
	There     int                 `json:"already_there"`     // the number of keys that the token already had
	Updated   int                 `json:"updated,omitempty"` // the number of those that got other names or certificates
	Conflicts int                 `json:"conflicts"`         // the number of keys whose ID another key has, or a label that they may not share
	Failed    int                 `json:"failed"`            // the number of keys that could not be imported for other reasons
	Keys      []syncpkg.KeyResult `json:"keys"`
	Unkept    string              `json:"unkept,omitempty"` // attributes that the token has stored differently than the package says
	Receipt   bool                `json:"receipt"`          // whether the receipt is signed and recorded in the cluster
	Restarts  []RestartResult     `json:"restarts"`         // the applications that were restarted afterwards
}

// A RestartResult is the result of restarting one application on this node.
type RestartResult struct {
	App    string    `json:"application"`
	OK     bool      `json:"ok"`
	Detail string    `json:"detail,omitempty" isolation:"message"`
	Again  time.Time `json:"again,omitzero"` // when it is tried again automatically
}

// An Opening is the result of an activation for one slot on one node.
type Opening struct {
	Slot string `json:"slot"`
	Node string `json:"node"`
	// Result is Opened, Waits (for more custodians), Changed (the code or the custodians, as requested), NotOpened, Unreachable
	// (nothing was sent) or NotTried (another token has refused the code).
	Result string `json:"result"`
	Detail string `json:"detail,omitempty" isolation:"message"` // an explanation, for display
}

// Results of an Opening.
const (
	Opened      = "opened"
	Waits       = "waits"       // for more custodians
	Changed     = "changed"     // a code or custodians, as requested
	NotOpened   = "refused"     // Detail says why
	Unreachable = "unreachable" // nothing was sent
	NotTried    = "skipped"     // another token has refused the code, or may have
)

// OK reports whether nothing went wrong.
func (o Opening) OK() bool { return o.Result == Opened || o.Result == Changed || o.Result == Waits }
