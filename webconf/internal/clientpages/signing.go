package clientpages

import (
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// SigningPath is the address below which signing clients are.
const SigningPath = "/signing-clients"

// clientKeys is the part of signing.Signing that pages use.
type clientKeys interface {
	Keys(slot string) []signing.Key
	Warnings(model.Client) []string
}

// A clientView is a signing client as pages show it. A signing client is a program that uses the keys of one slot, over
// HTTPS or with Keyferry's PKCS#11 module. A client for "replicas" is one whose credential many copies of the program share.
type clientView struct {
	signing.ClientStatus
	Sum       model.Signed  // its signatures on all nodes
	For       []string      // what the keys are for, in words
	Named     []signing.Key // the keys that it names; one that the slot does not have has only a label
	May       []string      // its rights, in words
	Warnings  []string      // about its keys
	Blocked   []string      // about its rights
	Expired   bool
	CodeWorks bool   // its enrollment code can still be used
	Overlap   bool   // the previous credential of replicas still works
	Command   string // that takes an enrollment code for replicas
	URL       string // to which it sends requests
	Usage     *UsageView
	Waiting   []model.Approval // the requests for approval about it

	Unserved []string           // why programs on some nodes cannot use a client on the nodes
	Setup    onnodes.Setup      // what its programs on this node need
	Failures []failover.Failure // their latest failed requests

	Offline    []string            // nodes
	SlotClosed situation.SomeNodes // the nodes that are online, and on which its slot is not active
	SlotActive bool                // its slot is active on some node

	openingRequested bool
}

// NewClientView returns a signing client with its keys and its state.
func NewClientView(look *situation.Situation, c model.Client, keys clientKeys) clientView {
	tokens := look.Tokens(c.Slot)
	s := look.State
	now := look.Now
	online := func(node string) bool { return look.Seen[node].Answers }
	v := clientView{ClientStatus: signing.StatusOf(s, c, now).Among(online), Sum: c.Total(), Warnings: keys.Warnings(c), Blocked: signing.RightWarnings(s, c),
		Expired: !now.Before(c.Until), CodeWorks: c.Code.Works(now), Overlap: now.Before(c.Machine.Previous.Until),
		Command: signing.CredentialCommand(c, now)}
	v.Unserved = signing.NodeWarnings(s, c)
	v.openingRequested = state.OpeningRequested(s, c.Name, now)
	v.Offline = slices.DeleteFunc(look.Names(), online)
	v.SlotActive = slices.ContainsFunc(tokens, situation.Token.Active)
	v.SlotClosed = tokens.Where(func(t situation.Token) bool { return t.Online && !t.Active() }).Nodes()
	for _, right := range c.Granted() {
		v.May = append(v.May, clientRightWords[right])
	}

	for _, kind := range c.Uses {
		v.For = append(v.For, base.PurposeWords[kind])
	}

	if len(c.Keys) > 0 {
		all := keys.Keys(c.Slot)
		for _, name := range c.Keys {
			v.Named = append(v.Named, keysNamed(all, name)...)
		}
	}
	return v
}

// keysNamed returns the keys with a name, or else one that has only that label.
func keysNamed(keys []signing.Key, name string) (named []signing.Key) {
	for _, k := range keys {
		if k.HasName(name) {
			named = append(named, k)
		}
	}
	if named == nil {
		return []signing.Key{{Held: model.Held{Label: name}}}
	}
	return named
}

// Followed returns the labels and IDs by which the client names keys. Unlike a fingerprint, such a name stands for whichever keys have it.
func (v clientView) Followed() (names []string) {
	for _, name := range v.Keys {
		if !slices.ContainsFunc(v.Named, func(k signing.Key) bool { return k.Fingerprint == name }) {
			names = append(names, name)
		}
	}
	return names
}

var clientRightWords = map[string]string{
	model.RightSign: "sign", model.RightDecrypt: "decrypt", model.RightCreate: "create keys", model.RightSingleCopies: "create single copies",
	model.RightAES: "use AES keys", model.RightHMAC: "use HMAC keys", model.RightDerive: "derive secrets", model.RightWrap: "wrap data keys",
	model.RightCertificates: "manage certificates", model.RightRename: "rename keys", model.RightDelete: "destroy keys",
}

// clientStateWords are for the states that need attention.
var clientStateWords = map[signing.ClientState]string{
	signing.ClientExpired: "Expired", signing.ClientClosed: "Closed", signing.CodeExpired: "Code expired",
	signing.CertificateExpired: "Certificate expired", signing.NoContact: "No contact", signing.PartContact: "Misses a node",
}

// Mark shows whether the client may use keys.
func (v clientView) Mark() words.Mark {
	warn := func(word string) words.Mark { return words.Mark{Tone: words.Warn, Icon: "warn", Word: word} }
	switch {
	case v.State == signing.AwaitsSecret:
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: "No secret yet"}
	case v.State == signing.AwaitsEnrollment:
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: "Waiting for enrollment"}
	case v.State == signing.ClientClosed && v.Ended():
		return warn("Secret ended")
	case v.State == signing.ClientClosed && !v.AwaitsDecision():
		return words.Mark{Tone: words.Mute, Icon: "minus", Word: "Closed"}
	case v.State == signing.CodeExpired && v.Code.Until.IsZero():
		return warn("Code ended")
	case !v.SlotActive && v.entitled():
		return words.Mark{Tone: words.Bad, Icon: "alert", Word: "Slot not active"}
	case v.CredentialAdvice != "":
		return warn("Needs a new credential")
	case v.State == signing.NoContact && v.Replicas: // as between the jobs of a CI system
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: "No contact"}
	case clientStateWords[v.State] != "":
		return warn(clientStateWords[v.State])
	case len(v.Unserved) > 0:
		return warn("Not on all its nodes")
	case len(v.Warnings) > 0 && v.PKCS11: // it may also get more keys than intended
		return warn("Check its keys")
	case len(v.Warnings) > 0:
		return warn("Cannot use a key")
	case len(v.Blocked) > 0:
		return warn("Some actions blocked")
	case len(v.SlotClosed) > 0 && v.PKCS11: // an HTTPS client is not affected, because nodes pass its requests on
		return warn("Slot closed on " + v.SlotClosed.String())
	case v.OnNodes:
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Connected"}
	case v.PKCS11:
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "In contact"}
	}

	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Valid"}
}

// entitled reports whether the client has valid credentials.
func (v clientView) entitled() bool {
	return slices.Contains([]signing.ClientState{signing.ClientValid, signing.InContact, signing.PartContact, signing.NoContact}, v.State)
}

// SlotAdvice says where the client's slot is not active.
func (v clientView) SlotAdvice() string {
	switch {
	case !v.entitled():
	case !v.SlotActive:
		return fmt.Sprintf("Slot %s is not active on any node that is online, so the program cannot use its keys.", v.Slot)
	case len(v.SlotClosed) > 0 && v.PKCS11:
		return fmt.Sprintf("Slot %s is closed on %s, so the program cannot fail over there.", v.Slot, v.SlotClosed)
	}
	return ""
}

// IsOffline reports whether a node does not answer.
func (v clientView) IsOffline(node string) bool { return slices.Contains(v.Offline, node) }

// Signatures returns the least number of signatures so far. The counts of the last day are newer than the hourly reports.
func (v clientView) Signatures() string {
	n := v.Sum.Count
	if v.Usage != nil {
		n = max(n, v.Usage.signatures)
	}
	if n == 0 {
		return "none reported"
	}
	return "at least " + thousands(n)
}

// Advice says what to do about the state of a PKCS#11 client.
func (v clientView) Advice() string {
	if v.Replicas && v.Enrolled() {
		return v.replicasAdvice()
	}

	switch v.State {
	case signing.CodeExpired:
		if v.Code.Until.IsZero() {
			return "The enrollment code has ended, because the cluster was restored or recovered, a node was stolen, " +
				"or the person who created it has lost that right. Create a new one."
		}
		return "No machine has enrolled while the enrollment code was valid. Create a new one."
	case signing.CertificateExpired:
		return fmt.Sprintf("The machine %s has not renewed its certificate in time. Create a new enrollment code, and enroll it again.", v.Machine.Name)
	case signing.NoContact:
		return fmt.Sprintf("No node has heard from %s recently. Check that the service keyferry-client runs there.", v.Machine.Name)
	case signing.PartContact:
		if offline := v.offlineWithSlot(); len(offline) > 0 {
			return fmt.Sprintf("The program cannot fail over to nodes that are offline: %s.", words.And(offline))
		}
		return fmt.Sprintf("Not every node of the slot has heard from %s recently, so the program may not be able to fail over. "+
			"Check that those nodes run, and that the machine reaches their WebConf port.", v.Machine.Name)
	}

	return ""
}

func (v clientView) offlineWithSlot() (nodes []string) {
	for _, n := range v.Nodes {
		if n.HasSlot && v.IsOffline(n.Node) {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

func (v clientView) replicasAdvice() string {
	if v.CredentialAdvice == "" && v.State == signing.PartContact && len(v.Copies) > 0 {
		return "Not every node of the slot has heard from a copy recently, so the program may not be able to fail over. " +
			"Check that those nodes run, and that the copies reach their WebConf port."
	}
	return v.CredentialAdvice
}

// ClientPageOf returns the page of a signing client.
func ClientPageOf(v clientView) base.Page {
	p := base.Page{Name: "client", Title: "Client " + v.Name, Nav: base.ProgramsPath, Guide: httpsGuide, Live: true, Data: v}
	if v.PKCS11 {
		p.Guide = pkcs11Guide
	}
	if v.Replicas {
		p.Guide = replicasGuide
	}
	if v.OnNodes {
		p.Guide = onNodesGuide
	}
	return p
}

func signingClientPage(c *base.Call) error {
	client, err := c.Member.Signing.Client(c.Param("name"))
	if err != nil {
		return err
	}
	v := NewClientView(c.Glance(), client, c.Member.Signing)
	v.URL = signURL(c)
	v.Usage = usageOf(c, client)
	v.Waiting = approvals.WaitingOnClient(c.Member.State(), client.Name, time.Now())
	if client.OnNodes {
		v.Setup = c.Member.OnNodes.Setup(client)
		v.Failures = c.Member.OnNodes.Failures(c.Request().Context(), client)
	}
	return c.Show(ClientPageOf(v))
}

func signURL(c *base.Call) string { return c.Member.Node().WebURL() + api.Prefix + api.Sign.Path }

// managedClient returns the client in the path, if the user has a role for its slot.
func managedClient(c *base.Call) (model.Client, error) {
	client, err := c.Member.Signing.Client(c.Param("name"))
	if err != nil {
		return client, err
	}
	return client, c.Authorize(model.MayManageKeys, client.Slot)
}

func revokeClientPage(c *base.Call, client model.Client) error {
	path := paths.SigningClient(client.Name)
	return c.Show(base.Dialog{Title: "Revoke " + client.Name, Nav: base.ProgramsPath, Crumbs: []base.Crumb{{Text: client.Name, Path: path}}, Back: path,
		Text:   []string{"Revoke a client that is no longer needed, or whose credential was exposed."},
		Hidden: []base.Given{{Name: "name", Value: client.Name}, {Name: "review_from", Value: path}},
		Action: SigningPath + "/revoke", Button: "Revoke client", Danger: true}.Page(base.NewForm("revoke", nil)))
}

func revokeSigningClient(c *base.Call) error {
	f := c.ReadForm("revoke")
	name := f.Text("name")
	unconfirmed, err := c.Member.RevokeClient(c.Request().Context(), c.Caller(), name)
	if err != nil {
		return c.ShowAgain(f, "", err, showPrograms)
	}

	if len(unconfirmed) > 0 {
		c.Warn(fmt.Sprintf("The client %s has been revoked, but %s.", name, words.Unconfirmed(unconfirmed)))
		return c.SeeOther(base.ProgramsPath)
	}
	return c.Done(base.ProgramsPath, fmt.Sprintf("The client %s has been revoked on all nodes.", name))
}
