// This file installs the answer of an offline owner key on all members. Each step is found from the state, so it can be repeated.

package node

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/members/offlineowner"
)

const (
	installPath    = "/node/v1/install"
	installTimeout = 30 * time.Second
)

// An Installation is the result of installing the answer of an offline owner key.
type Installation struct {
	Owner    Certificate     `json:"owner"`              // that has signed the answer
	Replaces bool            `json:"replaces,omitempty"` // it was not the cluster's owner before
	Nodes    []InstallResult `json:"nodes"`
}

// An InstallResult says what has become of one node's certificate.
type InstallResult struct {
	Node    string `json:"node"`
	Result  string `json:"result"`            // "installed", "unchanged", "waiting" or "not installed"
	Problem string `json:"problem,omitempty"` // why it is not installed
	Request string `json:"request,omitempty"` // the request for approval that it is waiting for
}

// NextStep says which nodes wait for approval and what happens then, or returns "" if none does.
func (in Installation) NextStep() string {
	var names []string
	for _, n := range in.Nodes {
		if n.Request != "" {
			names = append(names, n.Node)
		}
	}
	if len(names) == 0 {
		return ""
	}

	return "the renewal of " + text.And(names) + ` waits for approval in WebConf, under "Approvals". ` +
		"A node uses its new certificate as soon as its request is approved, so you do not need the file again for that"
}

// Left returns the nodes on which the installation has failed.
func (in Installation) Left() (left []InstallResult) {
	for _, n := range in.Nodes {
		if n.Problem != "" {
			left = append(left, n)
		}
	}
	return left
}

// InstallCertificates gives each member its certificate from an answer. If that is from a new owner, it first begins the replacement,
// which replace must confirm. A node that fails stops no other.
func (m *Member) InstallCertificates(ctx context.Context, caller callers.Caller, a identity.Answer, replace bool) (Installation, error) {
	now := m.node.cfg.Now()
	s := m.State()
	plan, err := offlineowner.Check(s, a, now)
	if err != nil {
		return Installation{}, acts.Refusing(err)
	}

	if plan.NewOwner {
		var u acts.Unconfirmed
		u.Unless(replace, "replace_owner", fmt.Sprintf("This file replaces the owner of the cluster, which cannot be cancelled. "+
			"The offline machine must have shown the same SHA-256 for the new owner: %s", identity.Fingerprint(a.Owner)))
		if err := u.Refusal(); err != nil {
			return Installation{}, err
		}
		err := m.ReplaceOwner(ctx, caller, a.Owner)
		if waits := awaitedApproval(err); waits != nil {
			waits.Message += ". After the approval, install the same file again, so that the nodes get their certificates"
			return Installation{}, waits
		}
		if err != nil {
			return Installation{}, err
		}
	}

	in := Installation{Owner: describeCertificate(a.Owner, a.Owner, now), Replaces: plan.NewOwner || s.Cluster.Next != nil}
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		var err error
		result := "unchanged"
		switch pic := plan.Pending[name]; {
		case pic != nil:
			result = "installed"
			err = m.renewal.installOn(ctx, caller, name, pic)
		case slices.Contains(plan.Lacking, name) && slices.Contains(s.Awaited(), name) && in.Replaces:
			err = errors.New("the file has no certificate for it")
		}

		switch waits := awaitedApproval(err); {
		case waits != nil:
			in.Nodes = append(in.Nodes, InstallResult{Node: name, Result: "waiting", Request: acts.Line(waits.Approval)})
		case err != nil:
			in.Nodes = append(in.Nodes, InstallResult{Node: name, Result: "not installed", Problem: acts.Line(err.Error())})
		default:
			in.Nodes = append(in.Nodes, InstallResult{Node: name, Result: result})
		}
	}

	m.CatchUp(ctx) // the caller goes on to the recovery code, for which this node must know the owner
	return in, nil
}

// awaitedApproval returns a copy of the error that names a request for approval, or nil if err is another one.
func awaitedApproval(err error) *model.Error {
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != model.NeedsApproval || e.Approval == "" {
		return nil
	}
	return new(*e)
}

// An installRequest carries a certificate to the node that it is for.
type installRequest struct {
	Identity []byte `json:"identity"`
}

type installAnswer struct {
	Error string       `json:"error,omitempty"`
	Waits *model.Error `json:"waits,omitempty"` // the same error, if it names a request for approval
}

// installOn gives a member its certificate. For another node, the act is recorded here, and that node finds it in its state.
func (rn *renewal) installOn(ctx context.Context, caller callers.Caller, name string, pic *x509.Certificate) error {
	m := rn.m
	if name == m.Name() {
		return m.RenewIdentity(ctx, caller, pic)
	}
	if !m.Peers.AnswersNow(ctx, name) {
		return errors.New("it is offline")
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: renewAct, Object: "node/" + name, Detail: certifiedHow(pic)}
	return m.host.Acts.Do(ctx, act, func() error {
		ctx, cancel := context.WithTimeout(ctx, installTimeout)
		defer cancel()

		var a installAnswer
		if err := m.Peers.Post(ctx, name, installPath, installRequest{Identity: pic.Raw}, &a); err != nil {
			return err
		}
		if a.Waits != nil {
			return a.Waits
		}
		if a.Error != "" {
			return acts.Refuse("%s", acts.Line(a.Error))
		}
		return nil
	})
}

func (rn *renewal) serveInstall(w http.ResponseWriter, r *http.Request) {
	var q installRequest
	if !acts.ReadQuestion(w, r, &q) {
		return
	}
	if err := rn.accept(r.Context(), link.PeerOf(r), q.Identity); err != nil {
		acts.Respond(w, http.StatusForbidden, installAnswer{Error: err.Error(), Waits: awaitedApproval(err)})
		return
	}
	acts.Respond(w, http.StatusOK, installAnswer{})
}

// accept uses a certificate that somebody installs on the node from. One of the next owner needs no consent of this node, as with an owner
// key on a node. A renewal is a command in that person's name, so it has the conditions of a forwarded request.
func (rn *renewal) accept(ctx context.Context, from string, der []byte) error {
	m := rn.m
	pic, err := x509.ParseCertificate(der)
	if err != nil {
		return fmt.Errorf("reading the certificate: %w", err)
	}
	actor, ok := installer(m.State(), from, m.Name())
	if !ok {
		return fmt.Errorf("%s has no record of this installation yet", m.Name())
	}

	m.Identity.renewing.Lock()
	defer m.Identity.renewing.Unlock()
	if err := m.Identity.followOwner(ctx, m.State().Cluster); err != nil {
		return err
	}

	if m.Identity.nextOwner() == nil {
		if err := m.Forward.Admit(from); err != nil {
			return fmt.Errorf("%w: install the file there", err)
		}
		current, err := x509.ParseCertificate(m.Identity.NodeCertificate())
		if err != nil {
			return err
		}
		if !pic.Equal(current) && !offlineowner.Supersedes(pic, current, m.node.cfg.Now()) {
			return fmt.Errorf("%s has a later certificate", m.Name())
		}
	}
	return rn.register(ctx, callers.Unreviewed(forward.CallerFrom(from, actor)), pic)
}

// installer returns who is installing a certificate for the node target on the node from, and may do so.
func installer(s *state.State, from, target string) (model.Actor, bool) {
	for _, a := range s.Acts {
		if a.Act == renewAct && a.Node == from && a.Object == "node/"+target && state.Authorize(s, a.Actor, from, model.MayManageNodes, "") == nil {
			return a.Actor, true
		}
	}
	return model.Actor{}, false
}
