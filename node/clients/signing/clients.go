package signing

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A NewClient is a program to be registered.
type NewClient struct {
	Name        string   `json:"name"`                  // 1 to 63 lowercase letters, digits and hyphens; required
	Slot        string   `json:"slot"`                  // the label of the slot with its keys; required
	Keys        []string `json:"keys"`                  // labels, IDs or fingerprints of the keys that it may use
	Uses        []string `json:"uses"`                  // what those keys may be for: "ca", "ocsp" or "other"; only "other" by default
	Days        int      `json:"days"`                  // how long it is valid: up to 1825 days, 365 by default, and no longer than its certificate
	PerMinute   int      `json:"per_minute"`            // requests per minute that each node accepts: up to 1000000, 600 by default, or 600000 with PKCS11
	Certificate []byte   `json:"certificate,omitempty"` // a file with its TLS client certificate; without one it gets a client secret

	// AllKeys gives it each key of the slot with one of its uses, also later ones. Without keys and without this, it needs the right to
	// create keys, and may use only those that it has created.
	AllKeys bool `json:"all_keys,omitempty"`

	Closed bool `json:"closed,omitempty"` // it cannot use keys until it is opened

	UsesOfKeys bool `json:"uses_of_keys,omitempty"` // without uses, allow the purposes that the named keys have now

	PKCS11 bool `json:"pkcs11,omitempty"` // it uses the PKCS#11 module, and gets an enrollment code instead of a client secret
	// Rights are "sign" by default, or "decrypt"; with PKCS11 also "derive", "aes", "wrap", "hmac", "create", "create-single",
	// "certificates", "rename" and "delete".
	Rights []string `json:"rights,omitempty"`

	Record bool `json:"record,omitempty"` // the audit log gets an entry for each use of a key, up to 1000 a day on each node

	NewKeys string `json:"new_keys,omitempty"` // the purpose of the keys that it creates; by default the strictest of its uses that the slot allows

	Replicas bool `json:"replicas,omitempty"` // a PKCS#11 client whose credential is a file that any number of copies share; implies pkcs11, and cannot be changed later

	// OnNodes makes it a PKCS#11 client on each node of its slot, which gets a PIN instead of an enrollment code. It has other defaults: all
	// purposes that the slot allows, 1825 days, and the rights of a program that creates its own keys. This cannot be changed later.
	OnNodes bool   `json:"on_nodes,omitempty"`
	Owner   string `json:"owner,omitempty"` // with on_nodes: the user who can read the PIN file, besides root
}

// DefaultPerMinute is the default rate limit of an HTTPS client.
const DefaultPerMinute = 600

// DefaultPKCS11PerMinute is the same for a PKCS#11 client. A TLS server signs once for each handshake.
const DefaultPKCS11PerMinute = 600_000

const defaultDays = 365

// Added is a program that was registered.
type Added struct {
	model.Client
	Token string `json:"access_token,omitempty"` // its client secret, unless it has a certificate; shown only once

	EnrollmentCode string `json:"enrollment_code,omitempty"` // with which the machine of a PKCS#11 client enrolls; shown only once
	PIN            string `json:"pin,omitempty"`             // of a client on the nodes; shown only once
}

// WithDefaults fills in what a request for a client of a slot leaves out. The purposes stay empty if they are to be those of its keys.
func (n NewClient) WithDefaults(slot model.Slot) NewClient {
	if n.OnNodes {
		n = withNodeDefaults(n, slot)
	}
	if len(n.Uses) == 0 && !n.UsesOfKeys {
		n.Uses = []string{model.UseOther}
	}

	n.PKCS11 = n.PKCS11 || n.Replicas || n.OnNodes
	if n.PKCS11 {
		n.PerMinute = cmp.Or(n.PerMinute, DefaultPKCS11PerMinute)
	}
	n.PerMinute = cmp.Or(n.PerMinute, DefaultPerMinute)
	n.Days = cmp.Or(n.Days, defaultDays)
	return n
}

// Add registers a program. If that needs approval, the error says so, and the returned credential works once it is approved.
// An API token gets no credential.
func (s *Signing) Add(ctx context.Context, caller callers.Caller, n NewClient) (Added, error) {
	n = n.WithDefaults(s.h.State().Slots[n.Slot])
	until, err := s.expiryAfter(n.Days)
	n.Keys = s.wholeFingerprints(n.Slot, n.Keys)
	if err == nil {
		err = s.checkKeys(n.Slot, n.Keys)
	}
	if err != nil {
		return Added{}, err
	}

	c := model.Client{Name: n.Name, Slot: n.Slot, Keys: n.Keys, Uses: n.Uses, Until: until, PKCS11: n.PKCS11, Rights: normalizeRights(n.Rights),
		PerMinute: n.PerMinute, NewKeys: n.NewKeys, Replicas: n.Replicas, Record: n.Record, OnNodes: n.OnNodes, Owner: n.Owner}
	c.OwnKeys = len(n.Keys) == 0 && !n.AllKeys
	if err := s.checkChoiceOfKeys(c, n.AllKeys); err != nil {
		return Added{}, err
	}

	if len(c.Uses) == 0 && n.UsesOfKeys {
		if c.Uses, err = s.purposes(c.Slot, c.Keys); err != nil {
			return Added{}, err
		}
	}

	if len(c.Uses) == 0 {
		c.Uses = []string{model.UseOther}
	}

	var added Added
	switch {
	case n.PKCS11 && len(n.Certificate) > 0:
		err = model.About("certificate", acts.Refuse("a PKCS#11 client creates its own certificate: leave this one out"))
	case n.OnNodes:
		added.PIN, c.Code.Hash, err = s.OnNodes.NewPIN()
	case n.PKCS11:
		added.EnrollmentCode, c.Code.Hash, err = s.newCode()
	case len(n.Certificate) > 0:
		err = model.About("certificate", s.certify(&c, n.Certificate))
	default:
		added.Token, c.Token = newSecret()
	}
	if err != nil {
		return Added{}, err
	}
	if caller.Token != "" {
		added = Added{}
	}

	s.showUnusable(caller, c)
	_, err = s.h.Cluster.Apply(ctx, &commands.AddClient{Client: c, Closed: n.Closed}, caller)
	if n.Closed { // also in the answer to a request that waits for approval
		c.Closed = true
		c.ClosedByEvent = model.OnPurpose
	}
	if c.OnNodes && err == nil {
		s.OnNodes.Await(ctx, c.Name)
	}

	added.Client = redact(c)
	if c.PKCS11 { // the cluster decides when the code expires
		added.Client = s.current(added.Client, err)
	}
	return added, attributeError(err)
}

// newSecret creates a client secret. It has 130 random bits, so a plain hash keeps it secret.
func newSecret() (secret, hash string) {
	secret = "kfs_" + rand.Text()
	return secret, tokenHash(secret)
}

// current returns a client as it is after a command, or c if that was not carried out.
func (s *Signing) current(c model.Client, result error) model.Client {
	if now, err := s.Client(c.Name); err == nil && result == nil {
		return now
	}
	return c
}

// certify gives an HTTPS client the certificate in a file.
func (s *Signing) certify(c *model.Client, file []byte) error {
	cert, err := people.ReadCertificate(file)
	if err != nil {
		return err
	}
	if !s.h.Now().Before(cert.NotAfter) {
		return acts.Refuse("the certificate expired on %s", formatMinute(cert.NotAfter))
	}
	c.Certificate = model.CertificateHash(cert.Raw)
	c.Issuer = cert.RawIssuer
	if c.Until.After(cert.NotAfter) {
		c.Until = cert.NotAfter.UTC()
	}
	return nil
}

// WithImpliedRights returns rights together with those that they need.
func WithImpliedRights(rights []string) []string {
	rights = slices.Clone(rights)
	if slices.Contains(rights, model.RightSingleCopies) {
		rights = append(rights, model.RightCreate)
	}
	if slices.Contains(rights, model.RightWrap) {
		rights = append(rights, model.RightAES)
	}
	return rights
}

// normalizeRights normalizes rights for the cluster. The right to sign alone becomes nil, as the state has always stored it.
func normalizeRights(rights []string) []string {
	rights = WithImpliedRights(rights)
	all := model.ClientRights()
	slices.SortStableFunc(rights, func(a, b string) int { return slices.Index(all, a) - slices.Index(all, b) })
	if rights = slices.Compact(rights); slices.Equal(rights, []string{model.RightSign}) {
		return nil
	}
	return rights
}

// expiryAfter returns the expiry of a client that is valid for days from now.
func (s *Signing) expiryAfter(days int) (time.Time, error) {
	if days < 1 || days > maxDays {
		return time.Time{}, model.About("days", &model.Error{Code: model.Invalid, Message: fmt.Sprintf("a client is valid for 1 to %d days", maxDays)})
	}
	return s.h.Now().UTC().Truncate(time.Second).AddDate(0, 0, days), nil
}

// wholeFingerprints completes the names that only begin the fingerprint of one key, as lists show it.
func (s *Signing) wholeFingerprints(slot string, names []string) []string {
	const fewest = 8
	known := s.names.of(s.h.State(), slot)
	names = slices.Clone(names)
	for i, name := range names {
		if len(name) < fewest || len(known[name]) > 0 {
			continue
		}
		keys := slices.DeleteFunc(s.Keys(slot), func(k Key) bool { return !strings.HasPrefix(k.Fingerprint, strings.ToLower(name)) })
		if len(keys) == 1 {
			names[i] = keys[0].Fingerprint
		}
	}
	return names
}

// checkChoiceOfKeys refuses a client that is to get its keys in two ways, or that would never get one.
func (s *Signing) checkChoiceOfKeys(c model.Client, all bool) error {
	_, slotExists := s.h.State().Slots[c.Slot] // otherwise the cluster gives the better reason
	switch {
	case (all && c.OwnKeys) || (len(c.Keys) > 0 && (all || c.OwnKeys)):
		return model.About("keys", acts.Refuse("choose only one of named keys, all keys, and the keys that the client creates"))
	case c.OwnKeys && len(c.Own) == 0 && !c.May(model.RightCreate) && slotExists:
		return model.About("keys", acts.Refuse("the client creates no keys, so name those that it may use (--key), or give it all keys of the slot (--all-keys)"))
	}
	return nil
}

// checkKeys refuses names that no private key of a slot has.
func (s *Signing) checkKeys(slot string, keys []string) error {
	state := s.h.State()
	for _, name := range keys {
		if _, there := state.Slots[slot]; there && len(s.names.find(state, slot, name)) == 0 {
			return model.About("keys", acts.Refuse("slot %q has no private key %q: use the label, ID or fingerprint of an existing key", slot, acts.Clipped(name)))
		}
	}
	return nil
}

// purposes returns the purposes that the named keys are known to have.
func (s *Signing) purposes(slot string, names []string) (uses []string, err error) {
	if len(names) == 0 {
		return nil, model.About("keys", acts.Refuse("only named keys can give a client their purposes: name keys, or name the purposes"))
	}
	for _, k := range s.Keys(slot) {
		if slices.ContainsFunc(names, k.HasName) && slices.Contains(model.KeyKinds(), k.Purpose) && !slices.Contains(uses, k.Purpose) {
			uses = append(uses, k.Purpose)
		}
	}
	return uses, nil
}

// A ClientChange holds changes to a client. Omitted fields stay as they are.
type ClientChange struct {
	Slot      string    `json:"slot,omitzero"`       // the label of the slot with its keys
	Keys      *[]string `json:"keys,omitzero"`       // labels, IDs or fingerprints of the keys that it may use, instead of its present ones
	Uses      []string  `json:"uses,omitzero"`       // what those keys may be for: "ca", "ocsp" or "other"
	Days      int       `json:"days,omitzero"`       // how long it is valid from now: up to 1825 days; a client with a certificate cannot be extended
	PerMinute int       `json:"per_minute,omitzero"` // requests per minute that each node accepts: up to 1000000
	Rights    []string  `json:"rights,omitzero"`     // all that it may do; see NewClient
	Version   *uint64   `json:"version,omitzero"`    // make the change only if the client still has this version

	AllKeys bool `json:"all_keys,omitzero"` // give it each key of the slot with one of its uses, also later ones
	OwnKeys bool `json:"own_keys,omitzero"` // limit it to the keys that it creates from now on

	UsesOfKeys bool `json:"uses_of_keys,omitzero"` // without uses, allow the purposes that the client's named keys have now

	Record *bool `json:"record,omitzero"` // whether the audit log gets each use of a key; switching that off needs the approvals for a new client

	NewKeys *string `json:"new_keys,omitzero"` // the purpose of the keys that it creates; if empty, the strictest of its uses that the slot allows

	Owner *string `json:"owner,omitzero"` // of a client on the nodes: the user who can read the PIN file, besides root
}

// Change changes what a program may sign. Its secret or certificate stays.
func (s *Signing) Change(ctx context.Context, caller callers.Caller, name string, change ClientChange) error {
	old, err := s.Client(name)
	if err != nil {
		return err
	}

	c := &commands.ChangeClient{Name: name, Slot: cmp.Or(change.Slot, old.Slot), Keys: old.Keys, Uses: old.Uses, Until: old.Until, Rights: old.Rights,
		PerMinute: cmp.Or(change.PerMinute, old.PerMinute), Replaces: *cmp.Or(change.Version, &old.Version), NewKeys: *cmp.Or(change.NewKeys, &old.NewKeys)}
	c.Record = *cmp.Or(change.Record, &old.Record)
	c.Owner = *cmp.Or(change.Owner, &old.Owner)
	c.OwnKeys = old.OwnKeys

	choosesKeys := change.Keys != nil || change.AllKeys || change.OwnKeys
	if choosesKeys {
		c.Keys = s.wholeFingerprints(c.Slot, *cmp.Or(change.Keys, new([]string)))
		c.OwnKeys = change.OwnKeys
	}
	if choosesKeys && len(c.Keys) == 0 && !change.AllKeys && !change.OwnKeys {
		return model.About("keys", acts.Refuse("the list of keys is empty: name at least one, allow all keys (all_keys), or revoke the client"))
	}

	if change.Uses == nil && change.UsesOfKeys {
		if change.Uses, err = s.purposes(c.Slot, c.Keys); err != nil {
			return err
		}
	}

	if change.Uses != nil {
		c.Uses = change.Uses
	}

	if change.Rights != nil {
		if len(change.Rights) == 0 {
			return model.About("rights", &model.Error{Code: model.Invalid, Message: "choose at least one right, or revoke the client"})
		}
		c.Rights = normalizeRights(slices.Concat(change.Rights, retiredRights(old)))
	}

	// Unless the user has chosen it now, drop the purpose for new keys if the client no longer has that purpose or the right to create keys.
	if change.NewKeys == nil && (!slices.Contains(c.Uses, c.NewKeys) || !slices.Contains(c.Rights, model.RightCreate)) {
		c.NewKeys = ""
	}

	if change.Days != 0 {
		if c.Until, err = s.expiryAfter(change.Days); err != nil {
			return err
		}
	}

	if choosesKeys {
		if err := s.checkChoiceOfKeys(c.AppliedTo(old), change.AllKeys); err != nil {
			return err
		}
	}

	// A key that was destroyed since must not prevent other changes.
	added := slices.DeleteFunc(slices.Clone(c.Keys), func(key string) bool { return c.Slot == old.Slot && slices.Contains(old.Keys, key) })
	if err := s.checkKeys(c.Slot, added); err != nil {
		return err
	}

	s.showUnusable(caller, c.AppliedTo(old))
	return attributeError(s.h.Apply(ctx, c, caller))
}

// retiredRights returns the rights of a client that nobody can choose any more. A change keeps them, because taking the right
// "non-extractable" withdraws the client's orders. The cluster drops that right without harm once all nodes are upgraded.
func retiredRights(c model.Client) []string {
	return slices.DeleteFunc(slices.Clone(c.Rights), func(right string) bool { return slices.Contains(model.ClientRights(), right) })
}

// attributeError attributes a refusal of the cluster to a field of the client.
func attributeError(err error) error {
	if e, ok := errors.AsType[*model.Error](err); ok {
		switch e.Reason {
		case "signing-name":
			return model.About("name", err)
		case "signing-credential":
			return model.About("certificate", err)
		case "client-right-kind", "client-right-create":
			return model.About("rights", err)
		case "client-new-keys":
			return model.About("new_keys", err)
		case "client-no-pin-file":
			return model.About("owner", err)
		case "signing-extended":
			return model.About("days", err)
		}
	}

	return err
}

// maxDays is within the years that the cluster allows.
const maxDays = 5 * 365

// redact removes the fields that only the node needs.
func redact(c model.Client) model.Client {
	c.Token, c.Issuer, c.Code.Hash, c.Machine.PIN = "", nil, "", ""
	c.Agents = redactAgents(c.Agents)
	return c
}

// Revoke revokes a client. A node refuses it once it has applied that.
func (s *Signing) Revoke(ctx context.Context, caller callers.Caller, name string) error {
	c, err := s.Client(name)
	if err == nil {
		_, err = s.h.Cluster.Apply(ctx, &commands.RevokeClient{Name: name, Slot: c.Slot}, caller)
	}
	return err
}

// Reopen is Open without an end.
func (s *Signing) Reopen(ctx context.Context, caller callers.Caller, name string) error {
	return s.Open(ctx, caller, name, 0, "")
}

// Client returns the program with a name.
func (s *Signing) Client(name string) (model.Client, error) {
	c, ok := s.h.State().Clients[name]
	if !ok {
		return c, &model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no client %q: it may have been revoked already", acts.Clipped(name))}
	}
	return redact(c), nil
}

// Clients lists the programs, by name.
func (s *Signing) Clients() []model.Client {
	clients := s.h.State().Clients
	all := make([]model.Client, 0, len(clients))
	for _, name := range slices.Sorted(maps.Keys(clients)) {
		all = append(all, redact(clients[name]))
	}
	return all
}

// Issuers returns the issuer names (DER) of the HTTPS clients' certificates, which the TLS server must request.
func (s *Signing) Issuers() [][]byte {
	var issuers [][]byte
	for _, c := range s.h.State().Clients {
		if len(c.Issuer) > 0 && s.h.Now().Before(c.Until) {
			issuers = append(issuers, c.Issuer)
		}
	}
	return issuers
}
