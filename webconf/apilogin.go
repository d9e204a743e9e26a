package webconf

import (
	"encoding/hex"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/people"
)

// Sessions of an account, and the nodes that did not say theirs.
type sessionsReply struct {
	Sessions []people.Session `json:"sessions"`
	Silent   []string         `json:"silent"`
}

func apiSessions(c *call) (sessionsReply, error) {
	a, err := c.otherAccount()
	if err != nil {
		return sessionsReply{}, err
	}
	list, silent := c.m.Accounts.Sessions(c.Request().Context(), a.Name)
	return sessionsReply{whole(list), whole(silent)}, nil
}

// apiEndSessions ends one session, or all of an account when none is named.
func apiEndSessions(c *call, a cluster.Account, q struct {
	Node string `json:"node"`
	ID   string `json:"id"`
}) (nothing, error) {
	if (q.Node == "") != (q.ID == "") {
		return nothing{}, httperr.Invalid("to end one session, give its node and its id; to end all, give neither")
	}
	if q.ID == "" {
		return nothing{}, c.m.Accounts.EndAllSessions(c.Request().Context(), c.actor, a.Name)
	}
	return nothing{}, c.m.Accounts.EndSession(c.Request().Context(), c.actor, a.Name, q.Node, q.ID)
}

func apiUnlock(c *call, a cluster.Account, _ struct{}) (nothing, error) {
	return nothing{}, c.m.Accounts.Unlock(c.Request().Context(), c.actor, a.Name)
}

// A factorReply is a way to log in besides the password, without what it is made of.
type factorReply struct {
	Factor  string    `json:"factor"`
	ID      string    `json:"id,omitempty"`
	Name    string    `json:"name,omitempty"`
	Subject string    `json:"subject,omitempty"`
	Created time.Time `json:"created"`
	Ends    time.Time `json:"ends,omitzero"`
}

type factorsReply struct {
	Account string         `json:"account"`
	Factors []factorReply  `json:"factors"`
	Locks   []cluster.Lock `json:"locks"` // that still hold
}

func apiFactors(c *call) (factorsReply, error) {
	a, err := c.otherAccount()
	if err != nil {
		return factorsReply{}, err
	}
	r := factorsReply{Account: a.Name, Factors: []factorReply{}, Locks: []cluster.Lock{}}
	if len(a.TOTP.Sealed) > 0 {
		r.Factors = append(r.Factors, factorReply{Factor: cluster.FactorTOTP, Created: a.TOTP.Created})
	}
	for _, p := range a.Passkeys {
		r.Factors = append(r.Factors, factorReply{Factor: cluster.FactorPasskey, ID: hex.EncodeToString(p.ID), Name: p.Name, Created: p.Created})
	}
	for _, k := range a.Certificates {
		r.Factors = append(r.Factors, factorReply{cluster.FactorCertificate, k.Fingerprint, k.Name, k.Subject, k.Created, k.NotAfter})
	}
	for _, l := range a.Locks {
		if time.Now().Before(l.Until) {
			r.Locks = append(r.Locks, l)
		}
	}
	return r, nil
}

// apiAddCertificate registers a certificate, PEM or DER in base64, for an account.
func apiAddCertificate(c *call, a cluster.Account, q struct {
	Name        string `json:"name"`
	Certificate []byte `json:"certificate"`
}) (nothing, error) {
	cert, err := people.ReadCertificate(q.Certificate)
	if err != nil {
		return nothing{}, err
	}
	return nothing{}, c.m.Accounts.AddCertificate(c.Request().Context(), c.actor, a.Name, q.Name, cert)
}

// apiRemoveFactor removes one factor. The id is not needed where the account has only one of its kind.
func apiRemoveFactor(c *call, a cluster.Account, q struct {
	Factor string `json:"factor"`
	ID     string `json:"id"`
}) (nothing, error) {
	id, err := onlyFactor(a, q.Factor, q.ID)
	if err != nil {
		return nothing{}, err
	}
	return nothing{}, c.m.Accounts.RemoveFactor(c.Request().Context(), c.actor, a.Name, q.Factor, id)
}

// onlyFactor finds the id of a factor that was not named.
func onlyFactor(a cluster.Account, factor, id string) (string, error) {
	var ids []string
	switch factor {
	case cluster.FactorPasskey:
		for _, p := range a.Passkeys {
			ids = append(ids, hex.EncodeToString(p.ID))
		}
	case cluster.FactorCertificate:
		for _, k := range a.Certificates {
			ids = append(ids, k.Fingerprint)
		}
	}
	switch {
	case id != "" || len(ids) == 0:
		return id, nil
	case len(ids) > 1:
		return "", httperr.Invalid("the account has %d of these: give the id of one", len(ids))
	}
	return ids[0], nil
}
