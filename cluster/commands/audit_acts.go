package commands

import (
	"encoding/hex"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// The names of acts on an HSM. Package model has those that its records or policies refer to.
const (
	ActKeyCreate          = "key.create"
	ActKeyImport          = "key.import"
	ActKeyRename          = "key.rename"
	ActCertificateImport  = "certificate.import"
	ActCertificateRequest = "certificate.request"
	ActSyncImport         = "sync.import"
	ActEscrowCreate       = "escrow.create"
	ActEscrowTake         = "escrow.take"
	ActBackupCreate       = "backup.create"
)

// BeginAct authorizes and records an act before it runs. The act may run only after Cluster.Apply returned
// without error.
type BeginAct struct {
	ID         string           `json:"id"`     // NewID
	Act        string           `json:"act"`    // "slot.activate", "key.generate"
	Object     string           `json:"object"` // "slot/payments"
	Detail     string           `json:"detail,omitempty"`
	Permission model.Permission `json:"permission"`     // what the actor needs
	Slot       string           `json:"slot,omitempty"` // label of the slot that the act is about, if it is about one
	// Digest is the SHA-256 of the whole detail, in hexadecimal, where Detail has only its beginning: an
	// approval is of all of it.
	Digest string `json:"digest,omitempty"`

	Whole string `json:"whole,omitempty"` // the whole detail, where Detail has only its beginning, for those who approve the act

	Unabridged bool `json:"unabridged,omitempty"` // the audit trail gets Whole, up to fsm.maxUnabridged bytes

	Mode  string                   `json:"mode,omitempty"` // that a token is to have: who will have its code
	Keys  model.List[model.ActKey] `json:"keys,omitzero"`  // that it is about, where others have to approve it
	Nodes model.List[string]       `json:"nodes,omitzero"` // that get them

	Kinds  model.List[string] `json:"kinds,omitzero"`   // of the keys that it is about: what they are for after it
	Brings bool               `json:"brings,omitempty"` // they are from another cluster
	Signer string             `json:"signer,omitempty"` // label of the slot with whose CA key it signs, where that is not the key itself
	Escrow string             `json:"escrow,omitempty"` // fingerprint of the master escrow key for which it wraps a key

	// What the act is to achieve, so that authorization can compare who has access then: see cluster/rules/access_intended.go.
	Kept     bool               `json:"kept,omitempty"`     // with Mode Manual: the node keeps the code
	Module   string             `json:"module,omitempty"`   // of a token that is new to a slot
	Token    string             `json:"token,omitempty"`    // its serial number, if it exists already
	Reclaims bool               `json:"reclaims,omitempty"` // only the node knows its code, from an earlier slot
	From     model.List[string] `json:"from,omitzero"`      // State.Origins of the keys on it
	Renamed  model.KeyNames     `json:"renamed,omitzero"`   // the names that the key in Keys gets

	// Claims stand for the keys and names that it changes. Acts with a common claim do not overlap, so that two nodes cannot give one
	// name to two keys.
	Claims model.List[string] `json:"claims,omitzero"`
	// Reserves are further claims. No approval covers them, so they may differ when the act is repeated, as a random ID does.
	Reserves model.List[string] `json:"reserves,omitzero"`

	Last    bool   `json:"last,omitempty"`    // the actor knows that no token will list the key in Keys afterwards
	Package string `json:"package,omitempty"` // ID of the package from a backup that it imports
	Domain  bool   `json:"domain,omitempty"`  // its node handles the domain key of the slot

	Scope model.Scope `json:"scope,omitzero"` // what its audit entries name besides; it decides nothing, and no approval covers it

	Offline model.List[string] `json:"offline,omitzero"` // nodes on whose copies a removal does not rely; no approval covers them

	Revokes model.ActRevocation `json:"revokes,omitzero"` // only with ActSignCRL

	Recipient string `json:"recipient,omitempty"` // only with ActExport: the fingerprint of the public key for which it wraps
}

func (c *BeginAct) Kind() string               { return "act.begin" }
func (c *BeginAct) Describe() (string, string) { return c.Object, c.Detail }

func (c *BeginAct) Validate() error {
	if g := model.Permissions[c.Permission]; (len(g.Roles) == 0 && c.Permission != model.MayKeepAccount) ||
		c.Permission == model.MayCreateCluster || c.Permission == model.MayEndAct {
		return model.Errorf(model.Invalid, "permission %q is not one for an act", model.Clip(string(c.Permission)))
	}
	for _, k := range c.Keys.Items() {
		if err := model.Check(
			model.CheckToken("key fingerprint", k.Fingerprint),
			model.CheckText("label of a key", k.Label, model.MaxKeyLabel),
			model.CheckBlob("ID of a key", k.ID, model.MaxApprovalData),
		); err != nil {
			return err
		}
	}
	if len(c.Nodes.Items()) > 0 {
		if err := model.CheckNames("the act", c.Nodes.Items(), model.MaxNodes); err != nil {
			return err
		}
	}
	return model.Check(
		model.Optional(c.Slot, model.CheckLabel(c.Slot)),
		model.CheckEach(c.Revocation(), Command.Validate),
		model.Optional(c.Digest, model.CheckHash("digest of the detail", c.Digest)),
		model.CheckRange("number of offline nodes", len(c.Offline.Items()), 0, model.MaxNodes),
		model.CheckEach(c.Offline.Items(), model.CheckNodeName),
		model.Optional(c.Recipient, model.CheckHash("fingerprint of the recipient", c.Recipient)),
		model.Optional(c.Signer, model.CheckLabel(c.Signer)),
		model.Optional(c.Escrow, model.CheckToken("fingerprint of the master escrow key", c.Escrow)),
		model.CheckEach(c.Kinds.Items(), func(kind string) error { return model.CheckOneOf("kind of keys", kind, model.HeldKinds()...) }),
		model.CheckToken("act id", c.ID),
		model.CheckToken("act", c.Act),
		model.CheckRange("number of keys", len(c.Keys.Items()), 0, model.MaxActKeys),
		model.CheckText("whole detail", c.Whole, model.MaxApprovalData),
		model.CheckOneOf("mode", c.Mode, "", model.Generated, model.Manual, model.Shared),
		model.CheckText("package id", c.Package, model.MaxText),
		model.CheckText("module name", c.Module, 64),
		model.CheckText("token serial", c.Token, model.MaxTokenSerial),
		checkOrigins(c.From),
		checkClaims(c.AllClaims()),
		c.Scope.Validate(),
		model.CheckBlob("new label", c.Renamed.Label, model.MaxKeyLabel),
		model.CheckBlob("new ID", c.Renamed.ID, model.MaxKeyID),
		model.CheckLine("object", c.Object, model.MaxText),
		model.CheckText("detail", c.Detail, model.MaxText),
	)
}

// AllClaims returns all claims of the act, whether or not an approval covers them.
func (c *BeginAct) AllClaims() []string { return slices.Concat(c.Claims.Items(), c.Reserves.Items()) }

func checkClaims(claims []string) error {
	return model.Check(
		model.CheckEach(claims, func(claim string) error { return model.CheckToken("claim", claim) }),
		model.CheckRange("number of claims", len(claims), 0, model.MaxClaims),
	)
}

// KeyChange returns what an act does to the names or the purpose of its key.
func (c *BeginAct) KeyChange() model.KeyChange {
	keys := c.Keys.Items()
	kinds := c.Kinds.Items()
	switch {
	case len(keys) != 1:
	case c.Act == model.ActSignCRL || c.Act == model.ActImportCRL:
		return model.KeyChange{Key: keys[0].Fingerprint}
	case c.Act == ActKeyRename:
		return model.KeyChange{Key: keys[0].Fingerprint, Names: c.Renamed}
	case (c.Act == ActCertificateImport || c.Act == model.ActCertificateIssue) && len(kinds) == 1 && kinds[0] != model.UseEscrow:
		return model.KeyChange{Key: keys[0].Fingerprint, Use: kinds[0]}
	}
	return model.KeyChange{}
}

// Revocation returns the commands that c.Revokes stands for, if any.
func (c *BeginAct) Revocation() (list []Command) {
	r := c.Revokes
	if r == (model.ActRevocation{}) {
		return nil
	}
	of := model.CRLRef{Slot: c.Slot, Key: c.KeyChange().Key}
	if r.Days != 0 {
		public, _ := hex.DecodeString(r.PublicKey) // SetCRL refuses an empty key
		settings := model.CRLSettings{On: true, Days: r.Days, Automatic: r.Automatic}
		list = append(list, &SetCRL{Of: of, Settings: settings, Issuer: r.Entry.Issuer, PublicKey: public, BeganHere: r.BeganHere})
	}
	return append(list, &RevokeCertificate{of, r.Entry})
}

// EndAct records how an act ended. It comes from the node that runs the act, in the name of who began it
// or of the node itself (which, after a crash, ends what it finds begun).
type EndAct struct {
	ID     string `json:"id"`
	Result string `json:"result"` // Done, Refused or Failed
	Detail string `json:"detail,omitempty"`
	Key    string `json:"key,omitempty"` // fingerprint of the key that the act has created
}

func (c *EndAct) Kind() string               { return "act.end" }
func (c *EndAct) Describe() (string, string) { return "act/" + c.ID, c.Detail }

func (c *EndAct) Validate() error {
	return model.Check(
		model.CheckToken("act id", c.ID),
		model.CheckOneOf("result", c.Result, model.Done, model.Refused, model.Failed),
		model.CheckText("detail", c.Detail, model.MaxText),
		model.NewScope(nil, c.Key).Validate(),
	)
}

// RecordAct is a node's word on an act that has begun on it, or ended: what was done without a quorum, and
// how any act ended. It was authorized when it began, so the rights that its actor has now, and policies
// made meanwhile, cannot make it undone: it is recorded as it was, and where the actor may not do it any
// more, marked for people to look at. The node vouches for who it was, as with RecordNote.
type RecordAct struct {
	Actor model.Actor `json:"actor"` // whom the entry names
	Begin *BeginAct   `json:"begin,omitempty"`
	End   *EndAct     `json:"end,omitempty"` // one of the two
}

func (c *RecordAct) Kind() string { return "act.record" }

func (c *RecordAct) Describe() (string, string) {
	if c.Begin != nil {
		return c.Begin.Describe()
	}
	if c.End == nil {
		return "act", "" // not valid
	}
	return c.End.Describe()
}

func (c *RecordAct) Validate() error {
	if (c.Begin == nil) == (c.End == nil) {
		return model.Errorf(model.Invalid, "a record of an act has its beginning or its end: one of them")
	}
	if c.Begin != nil {
		return model.Check(c.Actor.Validate(), c.Begin.Validate())
	}
	return model.Check(c.Actor.Validate(), c.End.Validate())
}

// ActName is what the trail calls a command or act.
func ActName(cmd Command) string {
	if act, ok := cmd.(*BeginAct); ok {
		return act.Act
	}
	return cmd.Kind()
}
