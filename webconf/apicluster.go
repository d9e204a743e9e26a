package webconf

import (
	"crypto/x509"
	"errors"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node"
)

// apiAgreement compares what the nodes have in common.
func apiAgreement(c *call) (node.Agreement, error) {
	return c.m.Peers.Compare(c.Request().Context()), nil
}

func apiInit(c *call, q struct {
	Name string `json:"name"`
	certified
}) (f node.Founded, err error) {
	if strings.TrimSpace(q.Name) == "" {
		return f, httperr.Invalid("give the cluster a name")
	}
	under, err := q.parse()
	if err == nil {
		err = q.takeAdmin(c)
	}
	if err != nil {
		return f, err
	}
	if under != nil {
		f, err = c.srv.node.FoundUnder(c.Request().Context(), c.actor, q.Name, *under)
	} else {
		f, err = c.srv.node.Found(c.Request().Context(), c.actor, q.Name)
	}
	if err == nil {
		f.Fingerprint, err = c.srv.fingerprintAtURL()
	}
	return f, httperr.Expose(err)
}

// A certified node brings certificates that an owner elsewhere has made, in PEM: both or none.
type certified struct {
	Owner    string `json:"owner,omitempty"`
	Identity string `json:"identity,omitempty"`

	AdminToken string `json:"admin_token,omitempty"` // label or serial number of a token that exists, for the node's identity
	AdminCode  []byte `json:"admin_code,omitempty"`
}

func (q certified) takeAdmin(c *call) error {
	if q.AdminToken == "" {
		return nil
	}
	return httperr.Expose(c.srv.node.TakeAdmin(c.Request().Context(), q.AdminToken, q.AdminCode))
}

func (q certified) parse() (*node.Certified, error) {
	if q.Owner == "" && q.Identity == "" {
		return nil, nil
	}
	poc, err := identity.DecodeChain([]byte(q.Owner))
	if err != nil {
		return nil, httperr.Invalid("the owner's certificate: %v", err)
	}
	pic, err := identity.DecodeChain([]byte(q.Identity))
	if err != nil {
		return nil, httperr.Invalid("the node's certificate: %v", err)
	}
	return &node.Certified{Owner: poc[len(poc)-1], Identity: pic[0]}, nil
}

// apiRequestIdentity gives the request of a node for its owner, in PEM: of a new one, or of a member that is to be
// certified anew.
func apiRequestIdentity(c *call, q struct {
	NewKey bool `json:"new_key,omitempty"` // of a member: for a key that is to replace the present one

	AdminToken string `json:"admin_token,omitempty"` // of a new node: as for creating or joining a cluster
	AdminCode  []byte `json:"admin_code,omitempty"`
}) (map[string]string, error) {
	ask := func() (*x509.CertificateRequest, error) { return c.srv.node.Request(c.Request().Context()) }
	switch {
	case c.m != nil && q.NewKey:
		ask = func() (*x509.CertificateRequest, error) { return c.m.NewKeyRequest(c.Request().Context(), c.actor) }
	case c.m != nil:
		ask = c.m.IdentityRequest
	}
	if q.AdminToken != "" && c.m != nil {
		return nil, httperr.Invalid("this node already has an identity, on another token")
	}
	if err := (certified{AdminToken: q.AdminToken, AdminCode: q.AdminCode}).takeAdmin(c); err != nil {
		return nil, err
	}
	r, err := ask()
	if err != nil {
		return nil, httperr.Expose(err)
	}
	return map[string]string{"request": string(identity.EncodeRequest(r))}, nil
}

func apiJoin(c *call, q struct {
	Address     string `json:"address"`
	Fingerprint string `json:"fingerprint"`
	Code        string `json:"code"`
	certified
}) (map[string]string, error) {
	under, err := q.parse()
	if err == nil {
		err = q.takeAdmin(c)
	}
	if err != nil {
		return nil, err
	}
	var m *node.Member
	if under != nil {
		m, err = c.srv.node.JoinUnder(c.Request().Context(), q.Address, q.Fingerprint, q.Code, *under)
	} else {
		m, err = c.srv.node.Join(c.Request().Context(), q.Address, q.Fingerprint, q.Code)
	}
	if err != nil {
		return nil, httperr.Expose(err)
	}
	fingerprint, err := m.Fingerprint()
	return map[string]string{"cluster": m.Identity.ClusterName(), "node": m.Name(), "webconf": m.Node().WebURL(), "fingerprint": fingerprint}, err
}

// An invited answer carries a one-time code, once.
type invited struct {
	node.Invitation
	Waits string `json:"waits,omitempty"` // for whose approval; until then it is good for nothing
}

func (i invited) status() int { return waitStatus(i.Waits) }

// invitedTo answers with an invitation, also with one that waits for an approval.
func invitedTo(i node.Invitation, err error) (invited, error) {
	if i.Code != "" && httperr.Approval(err) != "" {
		return invited{i, httperr.Classify(err).Message}, nil
	}
	return invited{Invitation: i}, err
}

func apiInvite(c *call, q struct {
	Node  string  `json:"node"`
	Hours float64 `json:"hours"`
}) (invited, error) {
	if q.Hours <= 0 || q.Hours > maxInviteHours {
		return invited{}, httperr.Invalid("hours must be more than 0 and at most %d", maxInviteHours)
	}
	if q.Hours*3600 < 1 {
		return invited{}, httperr.Invalid("an invitation must be valid for at least a second")
	}
	return invitedTo(c.m.Invite(c.Request().Context(), c.actor, q.Node, time.Duration(q.Hours*float64(time.Hour))))
}

func apiSetVote(c *call, q struct {
	May *bool `json:"may"`
}) (nothing, error) {
	if q.May == nil {
		return nothing{}, httperr.Invalid("enter whether the node may vote")
	}
	return nothing{}, c.m.SetVote(c.Request().Context(), c.actor, c.Param("node"), *q.May)
}

func apiRemoveNode(c *call) (nothing, error) {
	if c.QueryParam("stolen") == "true" {
		return nothing{}, c.m.DeclareStolen(c.Request().Context(), c.actor, c.Param("node"))
	}
	return nothing{}, c.m.Remove(c.Request().Context(), c.actor, c.Param("node"), c.QueryParam("give_up") == "true")
}

type firstCodeAnswer struct {
	Code        string `json:"code"`
	Fingerprint string `json:"fingerprint"` // of the certificate that a browser shows
	WebConf     string `json:"webconf"`
	For         string `json:"for"`             // "administrator", or "node" where it is to become a member first
	Proxy       bool   `json:"proxy,omitempty"` // the browser may show the certificate of a reverse proxy instead
}

// apiFirstCode makes a new one-time code: for the first administrator, or on a node that belongs to no
// cluster for a browser that is to change this.
func apiFirstCode(c *call, _ struct{}) (firstCodeAnswer, error) {
	a := firstCodeAnswer{WebConf: c.srv.node.WebURL(), For: "node", Proxy: len(c.srv.trusted()) > 0}
	newCode := c.srv.node.Entrance().NewCode
	if !errors.Is(c.alone, node.ErrNotMember) {
		if err := c.authorize(cluster.MayManageAccounts, cluster.AnySlot); err != nil {
			return a, err
		}
		a.For, newCode = "administrator", c.m.Accounts.NewFirstCode
	}
	var err error
	if a.Code, err = newCode(); err != nil {
		return a, httperr.Expose(err)
	}
	a.Fingerprint, err = c.srv.fingerprintAtURL()
	return a, err
}
