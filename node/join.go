package node

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Limits of what nodes say to each other outside of Raft.
const (
	joinPath    = "/node/v1/join"
	certifyPath = "/node/v1/certify"
)

// A joinRequest is what a new node sends to a member.
type joinRequest struct {
	Code    string     `json:"code"`
	Node    model.Node `json:"node"`    // without identity
	Request []byte     `json:"request"` // PKCS #10, signed by the identity key
	Time    time.Time  `json:"time"`    // by the clock of the new node, as this is sent
	// Identity is the certificate that an owner elsewhere has made; without it a node with the owner key makes one.
	Identity []byte `json:"identity,omitempty"`

	Rehearsal bool `json:"rehearsal,omitempty"` // it expects a rehearsal, and has checked that it can take part
}

// A joinAnswer lets it in.
type joinAnswer struct {
	Cluster  model.Info   `json:"cluster"`
	Identity []byte       `json:"identity"` // its identity certificate
	Members  []model.Node `json:"members"`
	Error    string       `json:"error,omitempty"`
}

// Join makes this node a member of the cluster that the node at address (host:port) belongs to. The
// fingerprint is that node's TLS certificate's, compared by a person; the code is one that an
// administrator of the cluster made. Join can be repeated with the same code after an interruption.
func (n *Node) Join(ctx context.Context, address, fingerprint, code string) (*Member, error) {
	return n.JoinInvited(ctx, Invitation{Address: address, Fingerprint: fingerprint, Code: code}, nil)
}

// JoinUnder is Join with a certificate that an owner elsewhere has made.
func (n *Node) JoinUnder(ctx context.Context, address, fingerprint, code string, c Certified) (*Member, error) {
	return n.JoinInvited(ctx, Invitation{Address: address, Fingerprint: fingerprint, Code: code}, &c)
}

// JoinInvited is Join or, if c is not nil, JoinUnder. It is refused unless i.Rehearsal says truly whether the cluster is a rehearsal.
func (n *Node) JoinInvited(ctx context.Context, i Invitation, c *Certified) (*Member, error) {
	address := i.Address
	rec, done, err := n.mayEnter()
	if err != nil {
		return nil, err
	}
	defer done()
	if rec.HoldsOwner || rec.Elsewhere {
		return nil, fmt.Errorf("node %s has already begun to create the cluster %q: only a new node can join", n.cfg.Name, rec.ClusterName)
	}
	code, err := model.NormalizeCode(i.Code)
	if err != nil {
		return nil, err
	}
	client, err := cluster.JoinClient(address, i.Fingerprint) // before anything is made here
	if err != nil {
		return nil, err
	}
	if err := n.ping(ctx, client, address); err != nil {
		return nil, err
	}
	var original *rehearse.Real
	if i.Rehearsal {
		if original, err = n.prepareRehearsal(ctx, client, address, code); err != nil {
			return nil, err
		}
	}
	admin, err := n.openAdmin(ctx, &rec)
	if err != nil {
		return nil, err
	}
	request, err := n.requestIdentity(ctx, admin, rec.identityID())
	if err != nil {
		return nil, err
	}
	q := joinRequest{Code: code, Node: n.self(rec, ""), Request: request, Time: n.cfg.Now().UTC(), Rehearsal: i.Rehearsal}
	if c != nil {
		if err := n.under(ctx, admin, &rec, *c); err != nil {
			return nil, acts.Refusing(err)
		}
		q.Identity = c.Identity.Raw
	}
	answer, err := ask(ctx, client, address, q)
	if err != nil {
		return nil, err
	}
	if c != nil && !bytes.Equal(answer.Cluster.Owner, c.Owner.Raw) {
		return nil, fmt.Errorf("the cluster at %s has another owner than the given certificate", address)
	}
	rec.Rehearsal = original
	if err := n.accept(&rec, answer, request); err != nil {
		return nil, err
	}
	if err := n.software(&rec); err != nil {
		return nil, err
	}
	rec.Complete = true
	if err := n.enter(ctx, rec, false); err != nil {
		return nil, err
	}
	m, err := n.Member()
	if err == nil {
		m.learn(ctx)
	}
	return m, err
}

// learnMost is how long a node that has joined waits for the state of its cluster. It is a member also without.
const learnMost = 10 * time.Second

// learn waits until the node knows its cluster, so that what people do next does not find none.
func (m *Member) learn(ctx context.Context) {
	acts.AwaitState(ctx, m.Cluster, learnMost, func(s *state.State) bool {
		_, known := s.Nodes[m.Name()]
		return known && !s.HasNamesake(m.Name(), m.Identity.joined())
	})
}

// accept checks what a member answered before any of it is kept.
func (n *Node) accept(rec *identityRecord, a joinAnswer, request []byte) error {
	for _, member := range a.Members {
		if member.Protocol < model.MinProtocol {
			return fmt.Errorf("node %s runs a version before 1.2.0, which cannot work with this one. In that cluster, remove node %s again. "+
				"Then stop all its nodes, upgrade them together, and invite this node again", member.Name, n.cfg.Name)
		}
	}

	poc, err := x509.ParseCertificate(a.Cluster.Owner)
	if err != nil {
		return fmt.Errorf("the owner certificate that came back cannot be read: %w", err)
	}
	pic, err := x509.ParseCertificate(a.Identity)
	if err != nil {
		return fmt.Errorf("the identity certificate that came back cannot be read: %w", err)
	}
	if _, err := identity.CheckIdentity(pic, poc, n.cfg.Now()); err != nil {
		return err
	}
	r, err := x509.ParseCertificateRequest(request)
	if err != nil {
		return err
	}
	if !bytes.Equal(r.RawSubjectPublicKeyInfo, pic.RawSubjectPublicKeyInfo) || pic.Subject.CommonName != n.cfg.Name {
		return errors.New("the identity certificate that came back is for another node")
	}
	rec.Cluster, rec.ClusterName = a.Cluster.ID, a.Cluster.Name
	rec.Owner, rec.Identity, rec.Members, rec.Generation = a.Cluster.Owner, a.Identity, a.Members, a.Cluster.Generation
	return n.saveIdentity(rec)
}

// ping finds out whether the fingerprint is right and the clocks agree before a token is made.
func (n *Node) ping(ctx context.Context, client *http.Client, address string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+joinPath, nil)
	if err != nil {
		return err
	}
	clock, limit, err := n.askTime(client, req, address)
	if err != nil {
		return err
	}
	return refusePast(clock, limit, "the node at "+address, "this node, "+n.cfg.Name)
}

func ask(ctx context.Context, client *http.Client, address string, r joinRequest) (joinAnswer, error) {
	var a joinAnswer
	body, err := json.Marshal(r)
	if err != nil {
		return a, err
	}
	defer clear(body)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+address+joinPath, bytes.NewReader(body))
	if err != nil {
		return a, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return a, joinFailure(address, err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, acts.MaxQuestion*16)).Decode(&a); err != nil {
		return a, fmt.Errorf("the node at %s sent an invalid answer (%s)", address, resp.Status)
	}
	if a.Error != "" || resp.StatusCode != http.StatusOK {
		return a, fmt.Errorf("the node at %s refused this node: %s", address, a.Error)
	}
	return a, nil
}

func joinFailure(address string, err error) error {
	if fp, ok := errors.AsType[*cluster.FingerprintError](err); ok {
		return fp
	}
	return fmt.Errorf("no connection to %s: %w", address, err)
}

// Invite makes a one-time code that lets one node in, and returns it with the fingerprint that the new
// node's administrator compares. Where others have to approve it first, the invitation comes with the error
// that says so: it is good once they have, and for all of life from then on.
func (m *Member) Invite(ctx context.Context, caller callers.Caller, node string, life time.Duration) (Invitation, error) {
	if err := m.node.checkOwnAddress(ctx, m.node.real.Load()); err != nil {
		return Invitation{}, err
	}
	if _, member := m.State().Nodes[node]; member { // under a policy, the state machine would say so only after the approval
		return Invitation{}, model.Refuse("member-already", node)
	}

	code, hash := model.NewJoinCode()
	cmd := &commands.AddInvite{Hash: hash, Node: node, Seconds: int(life / time.Second)}
	_, applied := m.Cluster.Apply(ctx, cmd, caller)
	if applied != nil && !errors.Is(applied, model.NeedsApproval) {
		return Invitation{}, applied
	}
	f, err := m.Fingerprint()
	if applied != nil {
		err = applied
	}
	return Invitation{Code: code, Fingerprint: f, Address: m.node.cfg.PeerAddress, Node: node, Expires: m.State().Invites[hash].Expires, Seconds: cmd.Seconds,
		Certified: !m.reachesOwnerKey(), OwnerGone: OwnerKeyGone(m.State(), m.OwnerKeyNode()), OwnerOffline: m.OwnerKeyIsOffline(),
		Cluster: m.Identity.ClusterName(), Rehearsal: m.node.IsRehearsal()}, err
}

func (m *Member) reachesOwnerKey() bool {
	return m.Identity.HoldsOwner() || m.Peers.ownerHolder() != ""
}

// OwnerKeyIsOffline reports whether no node has the owner key, or is known to have had it.
func (m *Member) OwnerKeyIsOffline() bool {
	return !m.reachesOwnerKey() && m.OwnerKeyNode() == "" && m.State().Cluster.Next == nil
}

// SignCommand is what the offline machine runs to certify a new node of a cluster.
func SignCommand(cluster string) string {
	return "keyferry identity sign --requests request.pem --file answer.pem --cluster " + text.ShellWord(cluster)
}

// Invitation is what the administrator of a new node needs.
type Invitation struct {
	Code        string    `json:"code"`
	Fingerprint string    `json:"fingerprint"`
	Address     string    `json:"address"`
	Node        string    `json:"node,omitempty"`
	Expires     time.Time `json:"expires,omitzero"` // not known while others have to approve it
	Seconds     int       `json:"seconds"`          // how long it is valid; counted from the approval, if it needs one
	// Certified says that the new node brings its certificate: no node with the owner key answers.
	Certified bool `json:"certified,omitempty"`
	// OwnerGone says that the owner key was on a removed node. Nobody can join until the owner is replaced, and then needs a new invitation.
	OwnerGone bool `json:"owner_gone,omitempty"`
	// Rehearsal says that the cluster is a rehearsal. The text to paste leaves it out, so that a person has to ask for that.
	Rehearsal bool `json:"rehearsal,omitempty"`

	OwnerOffline bool   `json:"-"` // the reason for Certified is that the owner key is kept offline
	Cluster      string `json:"-"` // its name, which the offline machine asks for
}

// Command is what the administrator of the new node runs. Without an address, it is the command that asks for Text.
func (i Invitation) Command() string {
	c := "keyferry join"
	if i.Rehearsal {
		c += " --rehearsal"
	}
	if i.Address != "" {
		c += " --address " + i.Address + " --fingerprint " + i.Fingerprint
	}
	if i.Certified {
		c += " --identity answer.pem"
	}
	return c
}

// Fingerprint is that of the node's TLS certificate.
func (m *Member) Fingerprint() (string, error) {
	c, err := m.Identity.Certificate()
	if err != nil {
		return "", err
	}
	return cluster.Fingerprint(c.Certificate[0]), nil
}

// A door is where other machines ask to join the cluster.
type door struct{ m *Member }

// joins serves nodes that have no identity yet.
func (dr *door) joins() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+joinPath, dr.tellTime)
	mux.HandleFunc("GET "+standingPath, dr.m.standing.serve)
	mux.HandleFunc("POST "+rehearsalPath, dr.tellReal)
	mux.HandleFunc("POST "+revivePath, dr.m.renewal.serveRevival)
	mux.HandleFunc("POST "+joinPath, func(w http.ResponseWriter, r *http.Request) {
		var q joinRequest
		if !acts.ReadQuestion(w, r, &q) {
			return
		}
		a, err := dr.admit(r.Context(), q)
		if err != nil {
			dr.m.log.Warn("a node was not let in", "node", acts.Clipped(q.Node.Name), "error", acts.Clip(err.Error(), 500))
			acts.Respond(w, http.StatusForbidden, joinAnswer{Error: err.Error()})
			return
		}
		acts.Respond(w, http.StatusOK, a)
	})
	return mux
}

// read reads the certificate request in a request to join, and checks that both are of the same node.
func (q joinRequest) read() (*x509.CertificateRequest, error) {
	r, err := identity.ParseRequest(q.Request)
	if err == nil && (r.Subject.CommonName != q.Node.Name || r.Subject.SerialNumber != q.Node.Serial) {
		err = errors.New("the certificate request names another node than the request to join")
	}
	return r, err
}

// admit lets a node in that knows a one-time code.
func (dr *door) admit(ctx context.Context, q joinRequest) (joinAnswer, error) {
	hash, err := model.HashCode(q.Code)
	if err != nil {
		return joinAnswer{}, err
	}
	if _, known := dr.m.State().Invites[hash]; !known { // before a stranger makes this node look at signatures
		return joinAnswer{}, dr.m.State().CheckInvite(hash, "", "", time.Now())
	}
	if err := dr.checkKind(q.Rehearsal); err != nil {
		return joinAnswer{}, err
	}
	r, err := q.read()
	if err != nil {
		return joinAnswer{}, err
	}
	key := acts.DigestHex(r.RawSubjectPublicKeyInfo)
	if err := dr.m.State().CheckInvite(hash, q.Node.Name, key, time.Now()); err != nil {
		return joinAnswer{}, err
	}
	clock := compareClocks(dr.m.node.cfg.Now(), q.Time, 0) // what it was on its way counts as behind
	if err := dr.m.node.refuseClock(clock, "the new node "+q.Node.Name, dr.m.Name()); err != nil {
		return joinAnswer{}, err
	}
	pic := q.Identity
	if pic == nil {
		pic, err = dr.m.renewal.requestCertificate(ctx, certifyRequest{Code: q.Code, Request: q.Request, Ahead: clock.Ahead})
	} else {
		err = dr.vouched(pic, r)
	}
	if err != nil {
		return joinAnswer{}, err
	}
	node := q.Node
	node.Identity, node.Key = pic, key
	if _, err := dr.m.Cluster.Apply(ctx, &commands.AdmitNode{Invite: hash, Node: node}, dr.m.self()); err != nil {
		return joinAnswer{}, err
	}
	s := dr.m.State()
	a := joinAnswer{Cluster: s.Cluster, Identity: pic}
	for _, n := range s.Nodes {
		a.Members = append(a.Members, n)
	}
	return a, nil
}

// vouched checks a certificate that a new node brings: it must be for its key, of this cluster's owner.
func (dr *door) vouched(der []byte, r *x509.CertificateRequest) error {
	pic, err := x509.ParseCertificate(der)
	if err != nil {
		return fmt.Errorf("the identity certificate that the node brings cannot be read: %w", err)
	}
	if pic.Subject.CommonName != r.Subject.CommonName {
		return fmt.Errorf("the identity certificate that the node brings is for %q, and it is %q", pic.Subject.CommonName, r.Subject.CommonName)
	}
	return identity.CheckFor(pic, dr.m.Identity.Owner(), r.Subject.SerialNumber, r.PublicKey, dr.m.node.cfg.Now())
}
