// This file runs the checks of "keyferry-client status": the nodes, the keys, the PIN, and a test signature.

package agent

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/pkcs11/cryptoki"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// expiryWarning is the remaining lifetime of a client below which the status warns.
const expiryWarning = 30 * 24 * time.Hour

const keyVisibilityHint = "A client sees only the keys and purposes (ca, ocsp, other) that a crypto officer has given it, " +
	`and secret keys only with the right "aes" or "hmac".`

// diagnose fills a report. It stops at the first step that fails, since later ones would only repeat that.
func (c *client) diagnose(ctx context.Context, r *Report, check Check) {
	r.Failures = c.slot.FailuresFor(ctx)
	r.Differences = c.slot.Differences()
	nodes := c.slot.Probe(ctx)
	for _, n := range nodes {
		c.handleWelcome(n.Welcome)
	}

	c.mu.Lock()
	e := c.state
	unsaved := c.saveErr
	unrenewed := c.renewErr
	c.mu.Unlock()

	r.checkNodes(e, nodes, time.Now())
	if e.Replicas {
		// adviseReplica rewords problems that later steps may still add, so it has to run last, whichever step returns.
		defer r.adviseReplica(time.Now())
	}

	c.checkUpkeep(r, e, unrenewed, unsaved)
	if len(r.Problems) > 0 {
		return
	}

	objects, err := c.slot.Objects(ctx)
	if err != nil {
		r.problem("no_listing", "The keys cannot be listed: %v.", err)
		return
	}

	keys := namedKeys(objects.All)
	r.checkKeys(e.welcome(), keys)
	r.listDifferences(keys)
	if check.PIN == nil {
		return
	}

	proof, err := c.slot.Login(ctx, check.PIN)
	if p11client.CodeOf(err) == p11client.WrongPIN {
		r.problem(wrongPIN, `The PIN is wrong. If it is lost, run "sudo %s --replace" with a new code.`, r.enroll)
	} else if err != nil {
		r.problem("no_login", "The PIN cannot be checked: %v.", err)
	}

	r.PINAccepted = err == nil
	if !r.PINAccepted || check.Sign == "" {
		return
	}

	c.tryKey(ctx, r, e, proof, keys, check.Sign)
}

// checkUpkeep warns of what the agent could not renew or store, and of addresses that it has for unknown nodes.
func (c *client) checkUpkeep(r *Report, e enrollment, unrenewed, unsaved error) {
	if unrenewed != nil {
		r.warn("not_renewed", "The certificate cannot be renewed, and expires on %s: %v.", e.Certificate.Leaf.NotAfter.Format(time.DateOnly), unrenewed)
	}

	for _, name := range slices.Sorted(maps.Keys(c.addresses)) {
		if !slices.ContainsFunc(e.Nodes, func(n p11client.Node) bool { return n.Name == name }) {
			r.warn("unknown_node", "The agent has an --address for %s, and the cluster has no node of that name.", name)
		}
	}

	if unsaved != nil {
		r.warn("not_stored", "Changes of the cluster will be forgotten at a restart: %v.", unsaved)
	}
}

// tryKey makes a test signature with the key that has name as its label, ID or fingerprint. A client that may not sign decrypts instead.
func (c *client) tryKey(ctx context.Context, r *Report, e enrollment, proof p11client.Proof, keys []p11client.Object, name string) {
	keys = slices.DeleteFunc(keys, func(o p11client.Object) bool {
		return o.Label != name && hex.EncodeToString(o.ID) != name && (len(name) < shortFingerprint || !strings.HasPrefix(o.Ref, name))
	})

	if len(keys) > 1 {
		r.warn("several_keys", "%d keys are called %q, and only the one with the ID %x was tried. Give an ID or a fingerprint to try another.",
			len(keys), name, keys[0].ID)
	}
	if len(keys) == 0 {
		r.problem("no_such_key", "This client has no key %q. %s", name, keyVisibilityHint)
	} else if onlyDecrypts(e.welcome(), keys[0]) {
		err := cryptoki.TryDecrypting(ctx, c.slot, proof, keys[0])
		r.Works = err == nil
		r.Decryption = true
		if err != nil {
			r.problem("no_signature", "The test decryption with %q has failed: %v.", name, err)
		}
	} else if err := testSignature(ctx, c.slot, proof, keys[0]); err != nil {
		r.problem("no_signature", "The test signature with %q has failed: %v.", name, err)
	} else {
		r.Works = true
		r.Secret = keys[0].Class == p11client.SecretKey
	}
}

// onlyDecrypts reports whether a client has a private key for decrypting or deriving, and not for signing.
func onlyDecrypts(w p11client.Welcome, key p11client.Object) bool {
	return key.Class == p11client.PrivateKey && !w.May(p11client.RightSign) && (w.May(p11client.RightDerive) || w.May(p11client.RightDecrypt))
}

// shortFingerprint is the number of digits that "keyferry keys list" shows.
const shortFingerprint = 16

// namedKeys returns the private and secret keys. A key without a label gets its certificate's label, as in Java and in WebConf.
func namedKeys(all []p11client.Object) (keys []p11client.Object) {
	aliases := map[string]string{}
	for _, o := range all {
		if o.Class == p11client.Certificate && len(o.ID) > 0 {
			aliases[string(o.ID)] = cmp.Or(aliases[string(o.ID)], o.Label)
		}
	}
	for _, o := range all {
		if o.Class.Hidden() {
			o.Label = cmp.Or(o.Label, aliases[string(o.ID)])
			keys = append(keys, o)
		}
	}
	return keys
}

// checkNodes adds the client, its nodes and their problems to the report.
func (r *Report) checkNodes(e enrollment, nodes []failover.NodeState, now time.Time) {
	leaf := e.Certificate.Leaf
	r.Client = e.Client
	r.Cluster = e.Cluster
	r.Token = e.Slot
	r.Rights = e.Rights
	r.Expires = e.Until
	r.CertificateExpires = leaf.NotAfter

	t := r.addNodes(e, nodes)

	// Only a node in contact with a majority can show that another's refusal is out of date.
	refused := t.refusal != nil && t.current == 0
	if refused {
		r.explainRefusal(t.refusal, leaf.NotAfter, now)
	}

	if t.wrongClock && t.ready == 0 {
		r.problem("clock", "The clock of this machine or of the nodes is wrong. It is %s here.", now.UTC().Format(time.RFC3339))
	} else if now.Before(leaf.NotBefore) {
		r.warn("clock", "The clock of this machine is probably wrong: it is %s here, which is before its certificate was created.",
			now.UTC().Format(time.RFC3339))
	}

	if refused {
		return
	}

	r.checkAvailability(t, e.Slot)
	if t.closed != "" && t.open == 0 { // no problem, or a health check would restart the agent of a client that waits to be opened
		r.warn("closed", "Programs cannot use keys now: %s.", t.closed)
	}
	if !e.Until.IsZero() && e.Until.Sub(now) < expiryWarning {
		r.warn("expires_soon", "This client expires on %s.", e.Until.Format(time.DateOnly))
	}
}

// A nodeTally sums up the answers of the nodes to a probe.
type nodeTally struct {
	ready      int          // nodes that can use the slot
	accepting  int          // nodes that have answered the probe without an error
	current    int          // nodes that are in contact with a majority
	open       int          // nodes for which the client is open
	closed     string       // why the client is closed, if it is for some node
	troubled   []NodeReport // nodes that refuse the client, cannot be reached, or cannot use the slot
	refusal    error        // that of the last node that refuses the client
	wrongClock bool         // the clocks of this machine and of a node disagree
}

// addNodes adds the state of each node to the report, and sums them up.
func (r *Report) addNodes(e enrollment, nodes []failover.NodeState) nodeTally {
	var t nodeTally
	for _, n := range nodes {
		report := describeNode(n, slices.ContainsFunc(e.Nodes, func(m p11client.Node) bool { return m.Name == n.Name && m.HasSlot }))
		r.Nodes = append(r.Nodes, report)
		t.closed = cmp.Or(t.closed, n.Welcome.Closed)
		if n.Err == nil && n.Welcome.Closed == "" {
			t.open++
		}

		switch report.State {
		case NodeReady:
			t.ready++
		case NodeRefuses:
			t.refusal = n.Err
			fallthrough
		case NodeUnreachable, NodeUnavailable:
			t.troubled = append(t.troubled, report)
		}

		if n.Err == nil {
			t.accepting++
		}
		if n.Welcome.Current {
			t.current++
		}
		if errors.Is(n.Err, p11client.ErrClock) {
			t.wrongClock = true
		}
	}
	return t
}

// explainRefusal adds the problem that the cluster refuses this client, whose certificate is valid until notAfter.
func (r *Report) explainRefusal(refusal error, notAfter, now time.Time) {
	again := `get a new enrollment code from WebConf, and run "sudo ` + r.enroll + ` --replace"`
	switch code := p11client.CodeOf(refusal); {
	case now.After(notAfter):
		r.problem("certificate_expired", "The certificate of this machine expired on %s. If the clock is right, %s.", notAfter.Format(time.DateOnly), again)
	case code == p11client.UnknownClient:
		r.problem("revoked", "The cluster does not know this client: %v. To use it again, %s.", refusal, again)
	default:
		r.problem(string(code), "The cluster refuses this client: %v.", refusal)
	}
}

// checkAvailability adds findings on the nodes that cannot use the slot. They are only warnings while another node can.
func (r *Report) checkAvailability(t nodeTally, slot string) {
	add := r.warn
	if t.ready == 0 {
		add = r.problem
	}

	for _, n := range t.troubled {
		switch n.State {
		case NodeUnreachable:
			add("node_unreachable", "The node %s cannot be reached: %s.", n.Name, n.Detail)
		case NodeRefuses:
			add("node_behind", "The node %s refuses this client, and is probably behind: %s.", n.Name, n.Detail)
		default:
			add("slot_unavailable", "The node %s cannot use the slot: %s.", n.Name, n.Detail)
		}
	}

	switch {
	case t.ready == 0 && len(t.troubled) == 0:
		r.problem("no_slot", "No node has the slot %s.", slot)
	case t.ready == 1:
		r.warn("one_node", "Only one node can use the slot. If that node fails, programs cannot sign.")
	}

	if t.accepting > 0 && t.current == 0 {
		r.warn("no_majority", "No node that answers is in contact with a majority. Keys can be used, but not created or changed.")
	}
}

func describeNode(n failover.NodeState, hasSlot bool) NodeReport {
	r := NodeReport{Name: n.Name, Address: n.Address, State: NodeReady}
	answer, answered := errors.AsType[*p11client.Error](n.Err)
	switch {
	case answered && !answer.Code.Local():
		r.State = NodeRefuses
		r.Detail = answer.Message
	case answered:
		r.State = NodeUnavailable
		r.Detail = answer.Message
	case n.Err != nil:
		r.State = NodeUnreachable
		r.Detail = n.Err.Error()
	case !hasSlot:
		r.State = NodeWithoutSlot
	case n.Welcome.Problem != "":
		r.State = NodeUnavailable
		r.Detail = n.Welcome.Problem
	}

	return r
}

// canUse reports whether the client has a right that fits the usages of a key.
func canUse(w p11client.Welcome, k p11client.Object) bool {
	switch k.Class {
	case p11client.SecretKey:
		// A client sees a secret key only if it has the right for that type of key ("aes" or "hmac"). That right is enough for a key
		// that only works on data.
		onlyForData := k.Usage&(p11client.UseWrap|p11client.UseUnwrap|p11client.UseDerive) == 0
		return onlyForData || (k.Wrapping() && w.May(p11client.RightWrap))
	case p11client.PrivateKey:
		signs := k.Usage&p11client.UseSign != 0 && w.May(p11client.RightSign)
		decrypts := k.Usage&p11client.UseDecrypt != 0 && w.May(p11client.RightDecrypt)
		derives := k.Usage&p11client.UseDerive != 0 && w.May(p11client.RightDerive)
		return signs || decrypts || derives
	}
	return false
}

// checkKeys adds the keys to the report, and a finding if the client can use none of them.
func (r *Report) checkKeys(w p11client.Welcome, keys []p11client.Object) {
	usable := false
	for _, k := range keys {
		r.Keys = append(r.Keys, cmp.Or(k.Label, k.Ref))
		usable = usable || canUse(w, k)
	}
	slices.Sort(r.Keys)

	usingRights := []p11client.Right{p11client.RightSign, p11client.RightDecrypt, p11client.RightDerive, p11client.RightAES, p11client.RightHMAC}
	switch {
	case usable:
	case !slices.ContainsFunc(usingRights, w.May):
		r.problem("no_right", "This client may neither sign nor decrypt. A crypto officer can grant that.")
	case w.May(p11client.RightCreate) || w.May(p11client.RightSingleCopies):
		r.warn("no_key", "This client has no key that it can use yet. It may create one.")
	default:
		r.problem("no_key", "This client has no key of the slot %s that it can use. %s", w.Slot, keyVisibilityHint)
	}
}

// sha256Prefix starts a DigestInfo (RFC 8017, 9.2).
const sha256Prefix = "\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20"

// testSignature signs a text that has no other use, and verifies the result.
func testSignature(ctx context.Context, slot p11client.Slot, proof p11client.Proof, key p11client.Object) error {
	if key.Wrapping() {
		return errors.New("this key only wraps other keys: test it with its program")
	}
	if key.Class == p11client.SecretKey {
		return testSecret(ctx, slot, proof, key)
	}

	message := []byte("Test signature of keyferry-client status " + rand.Text())
	digest := sha256.Sum256(message)
	request := p11client.Sign{Key: key.Ref}

	var valid func(signature []byte) bool
	public, _ := x509.ParsePKIXPublicKey(key.Value)
	switch public := public.(type) {
	case *rsa.PublicKey:
		request.Scheme = p11client.RSAPKCS1
		request.Data = append([]byte(sha256Prefix), digest[:]...)
		valid = func(s []byte) bool { return rsa.VerifyPKCS1v15(public, crypto.SHA256, digest[:], s) == nil }
	case ed25519.PublicKey:
		request.Scheme = p11client.EdDSA
		request.Data = message
		valid = func(s []byte) bool { return ed25519.Verify(public, message, s) }
	default:
		k, err := pubkey.Parse(key.Value) // it has more curves
		if err != nil || k.Type != pubkey.EC {
			return errors.New("this command tries only RSA, EC and Ed25519 keys: test this one with its program")
		}
		request.Scheme = p11client.ECDSA
		request.Data = digest[:]
		valid = func(s []byte) bool { return k.VerifyDigest(digest[:], s) }
	}

	signature, err := slot.Sign(ctx, proof, request)
	if err == nil && !valid(signature) {
		return errors.New("the signature does not match the public key")
	}
	return err
}

// testSecret computes a MAC of a text that has no other use, or encrypts it and decrypts it again.
func testSecret(ctx context.Context, slot p11client.Slot, proof p11client.Proof, key p11client.Object) error {
	text := []byte("keyferry-client status " + rand.Text())
	if key.Details.Type != p11client.AES {
		_, err := slot.Secret(ctx, proof, p11client.Secret{Key: key.Ref, Scheme: p11client.HMAC, Hash: crypto.SHA256, Data: text})
		return err
	}

	r := p11client.Secret{Key: key.Ref, Scheme: p11client.AESGCM, Data: text, IV: make([]byte, 12), Tag: 16}
	rand.Read(r.IV)
	ciphertext, err := slot.Secret(ctx, proof, r)
	if err != nil {
		return err
	}

	r.Data = ciphertext
	r.Decrypt = true
	plain, err := slot.Secret(ctx, proof, r)
	if err == nil && !bytes.Equal(plain, text) {
		err = errors.New("the decrypted text is not the encrypted one")
	}
	return err
}
