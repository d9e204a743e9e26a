// Package access describes who can use or obtain keys, and compares two such descriptions.
//
// It knows nothing of the cluster. Package fsm derives the grants from its state, and decides which approvals a change needs.
package access

import "time"

// A Way is a kind of access to keys, or a limit that applies to all access. The names are part of the API.
type Way string

// Ways to reach keys.
const (
	Role       Way = "role"       // the account Name works with the keys through Keyferry
	Officer    Way = "officer"    // the account Name decides about roles, codes and nodes, so it can give itself access
	Node       Way = "node"       // root on Node uses the keys of Token while it is active
	Unattended Way = "unattended" // Node keeps the code of Token, so root there can open it at any time
	Code       Way = "code"       // people know the code of Token
	Custodians Way = "custodians" // Together of Members rebuild the codes of generation Name. With a Token: who they are is not known
	Copy       Way = "copy"       // keys go automatically from the nodes in Members to Node

	APIRole    Way = "api-token-role"    // like Role, for the API token Name of the account in Members
	APIOfficer Way = "api-token-officer" // like Officer, for such a token

	App          Way = "application"        // the application Name gets the codes that the nodes in Members keep
	AppManual    Way = "application-manual" // it also gets the codes that people enter there
	FormerApp    Way = "application-former" // the application Name no longer gets the code of the token on Node, but knows it
	Client       Way = "signing-client"     // the client Name uses the keys, with Rights
	RecoveryCode Way = "recovery-code"      // the code with the check value Name opens backups, with the codes that nodes keep
	BackupKey    Way = "backup-key"         // the recovery code also opens the keys in backups
	Cards        Way = "cards"              // Together of the card holders in Members open the keys in backups, with the recovery code
	SpareCode    Way = "spare-code"         // the code with the check value Name opens the key domain, without the recovery code or cards
	WrappingKey  Way = "wrapping-key"       // Members hold the shares of the wrapping key Name, which opens what devices have wrapped under it
	Escrow       Way = "escrow"             // the key is in escrow for the master escrow key Name; Approvals of Members recover it

	Export   Way = "export"   // crypto officers can wrap the Keys for the recipient Name, until Until
	Exported Way = "exported" // the Keys were wrapped for the recipient Name

	Trust       Way = "trust"       // Node accepts key packages and forms from the nodes in Members
	Extractable Way = "extractable" // the code of a token can take the Keys, which were or were to become non-extractable; Name says why
)

// The names of grants of the way Extractable.
const (
	OrderWithdrawn   = "order"   // the order to make the keys non-extractable has ended
	PromiseWithdrawn = "promise" // the keys no longer get such an order when people or programs get a code
	CopyImported     = "import"  // the new copies of a non-extractable key are extractable at first
)

// Limits on what those who have access may do. A wider limit is a change like a new grant.
const (
	Accounts Way = "accounts" // only the accounts in Members work with the keys
	Use      Way = "use"      // the slot allows the use Name
	Travel   Way = "travel"   // keys of the family Name are synchronized automatically between the nodes in Members
	Purpose  Way = "purpose"  // a certificate can give the key the purpose Name
	Level    Way = "level"    // the keys are on a token of the security level Name; "0" is a token without one
)

// IsLimit reports whether w describes a limit, rather than a holder of access.
func (w Way) IsLimit() bool {
	return w == Accounts || w == Use || w == Travel || w == Purpose || w == Level
}

// All is the only member of a grant that is for all nodes or accounts, including later ones.
const All = "*"

// A Grant is one way in which keys can be used or obtained.
type Grant struct {
	Way     Way      `json:"way"`
	Name    string   `json:"name,omitempty"`
	Slot    string   `json:"slot,omitempty"`
	Node    string   `json:"node,omitempty"`
	Token   string   `json:"token,omitempty"` // serial number
	Members []string `json:"members,omitempty"`

	Together  int       `json:"together,omitempty"`  // members who must act together; 0: one is enough
	Approvals int       `json:"approvals,omitempty"` // other people who must approve, on the route that needs fewest
	Until     time.Time `json:"until,omitzero"`

	Rights []string `json:"rights,omitempty"` // of a client; if empty, it may only sign

	OwnKeys bool `json:"own_keys,omitempty"` // the client has only the keys that it has created

	Replicas bool `json:"replicas,omitempty"` // the client is for replicas: everyone who can read its credential and its PIN has its access

	OnNodes bool   `json:"on_nodes,omitempty"` // the client runs on each node of its slot
	Owner   string `json:"owner,omitempty"`    // with OnNodes: the user who can read its PIN there, besides root

	Record    bool      `json:"record,omitempty"`    // the audit log gets each use by the client
	Closed    bool      `json:"closed,omitempty"`    // the client has this access only after it is opened
	OpenUntil time.Time `json:"open_until,omitzero"` // the client is open for a period, and is closed then

	Uses     []string `json:"uses,omitempty"`      // of a client: the purposes of the keys that it may use
	KeyNames []string `json:"key_names,omitempty"` // the labels, IDs or fingerprints to which it is limited; if empty and without OwnKeys, it has all keys
	Keys     []string `json:"keys,omitempty"`      // fingerprints: of an export, or those that a client reaches now, in requests and if it has key names

	Cards bool `json:"cards,omitempty"` // each of the custodians needs a smart card

	Recipient   string `json:"recipient,omitempty"`   // of an export: the SHA-256 of the public key for which keys are wrapped
	Unconfirmed bool   `json:"unconfirmed,omitempty"` // the export has failed, or its result is not known; the recipient may still have the keys

	// Terms holds everything else that identifies the holder, such as a credential or a file's owner. It is only compared.
	Terms string `json:"-"`

	Barred    bool `json:"-"`                    // the account has the role, but the slot does not admit it
	Waits     bool `json:"waits,omitempty"`      // the token does not take part yet: it has only its own keys
	Lacks     bool `json:"lacks_key,omitempty"`  // the token takes part, but does not have this key
	Removed   bool `json:"removed,omitempty"`    // the token or slot was removed; the keys may still be on the token
	ViaEscrow bool `json:"via_escrow,omitempty"` // the token has the master escrow key that opens this key

	Lost  bool   `json:"lost,omitempty"`   // with Removed: the token was lost before the cluster was restored
	NowIn string `json:"now_in,omitempty"` // with Removed: the label of the slot that has the token now
}

// HeldByPeople reports whether the grant says that people have the code of a token.
func (g Grant) HeldByPeople() bool { return g.Way == Code || g.Way == Custodians }
