package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/slots"
)

// This file keeps a node of a rehearsal away from the real cluster, and lets further nodes join a rehearsal. See package rehearse.

// IsRehearsal reports whether the node belongs to a cluster that only rehearses a restore. It also knows that while it is sealed.
func (n *Node) IsRehearsal() bool { return n.real.Load() != nil }

// loadRehearsal reads whether the node rehearses. A record that cannot be read keeps the node from becoming a member.
func (n *Node) loadRehearsal() {
	if rec, err := store.Get[identityRecord](n.store, store.Identity, store.Single); err == nil {
		n.real.Store(rec.Rehearsal)
	}
}

// syslogConfig returns where the node sends its audit entries: in a rehearsal, nowhere.
func (n *Node) syslogConfig() audit.SyslogConfig {
	if n.IsRehearsal() {
		return audit.SyslogConfig{}
	}
	return n.cfg.Syslog
}

// checkSpareHSMs refuses a machine on which a module shows a token of the real cluster, or does not say which tokens it has.
func (n *Node) checkSpareHSMs(ctx context.Context, original *rehearse.Real) error {
	for _, mod := range n.runningModules() {
		if err := checkSpareHSM(ctx, original, mod, func(hsm.TokenInfo) bool { return false }); err != nil {
			return err
		}
	}
	return nil
}

// checkSpareHSM checks one module, without the tokens for which own is true.
func checkSpareHSM(ctx context.Context, original *rehearse.Real, mod *hsm.Module, own func(hsm.TokenInfo) bool) error {
	info, err := mod.Info(ctx)
	if err != nil {
		return acts.Refuse("module %s does not list its tokens, so it may be an HSM of the real cluster (%w): "+
			"give it a spare HSM, or remove it from the configuration", mod.Name(), err)
	}
	return original.CheckTokens(mod.Name(), mod.Profile().Networked, slices.DeleteFunc(slices.Clone(info.Tokens), own))
}

// checkModuleForSlot refuses a module of the real cluster in a rehearsal. It may have been added or changed since the node has entered.
func (m *Member) checkModuleForSlot(ctx context.Context, mod *hsm.Module) error {
	original := m.node.real.Load()
	if original == nil {
		return nil
	}
	return checkSpareHSM(ctx, original, mod, func(t hsm.TokenInfo) bool {
		inSlot := slices.ContainsFunc(m.Slots.Here(), func(v slots.View) bool { return v.Module == mod.Name() && v.Serial == t.Serial })
		return inSlot || m.Identity.IsOn(mod.Name(), t.Serial)
	})
}

// restoreCode takes the code of a token from a backup. In a rehearsal, that would open a token of the real cluster.
func (m *Member) restoreCode(ctx context.Context, caller callers.Caller, backup string, from slots.Secret, then *state.State) error {
	if err := m.host.RefuseInRehearsal("opens no token that the real cluster has created"); err != nil {
		return err
	}
	return m.Slots.RestoreCode(ctx, caller, backup, from, then)
}

// checkOwnAddress refuses to lead other nodes of a rehearsal to a real node. original is nil outside a rehearsal.
func (n *Node) checkOwnAddress(ctx context.Context, original *rehearse.Real) error {
	if original == nil {
		return nil
	}
	return original.CheckAddress(ctx, n.cfg.Name, n.cfg.PeerAddress)
}

const rehearsalPath = "/node/v1/rehearsal"

// A rehearsalQuestion is what a node sends before it joins a rehearsal.
type rehearsalQuestion struct {
	Code string `json:"code"` // of its invitation
}

type rehearsalAnswer struct {
	Real  *rehearse.Real `json:"real,omitempty"`
	Error string         `json:"error,omitempty"`
}

// checkKind refuses a new node that expects a rehearsal where there is a real cluster, or the reverse.
func (dr *door) checkKind(rehearsal bool) error {
	switch here := dr.m.node.IsRehearsal(); {
	case here && !rehearsal:
		return errors.New("its cluster is only a rehearsal. For the real cluster, get an invitation from one of its nodes. " +
			`To take part in the rehearsal, run "keyferry join --rehearsal", or select that in the form`)
	case rehearsal && !here:
		return errors.New("its cluster is a real one, and no rehearsal. Get an invitation from the rehearsal")
	}
	return nil
}

// tellReal tells an invited node what it has to keep away from.
func (dr *door) tellReal(w http.ResponseWriter, r *http.Request) {
	var q rehearsalQuestion
	if !acts.ReadQuestion(w, r, &q) {
		return
	}

	s := dr.m.State()
	hash, err := model.HashCode(q.Code)
	if _, invited := s.Invites[hash]; err == nil && !invited {
		err = s.CheckInvite(hash, "", "", time.Now())
	}
	if err == nil {
		err = dr.checkKind(true)
	}
	if err != nil {
		acts.Respond(w, http.StatusForbidden, rehearsalAnswer{Error: err.Error()})
		return
	}
	acts.Respond(w, http.StatusOK, rehearsalAnswer{Real: dr.m.node.real.Load()})
}

// prepareRehearsal checks that this node can join a rehearsal without harm, before it changes a token.
func (n *Node) prepareRehearsal(ctx context.Context, client *http.Client, address, code string) (*rehearse.Real, error) {
	body, err := json.Marshal(rehearsalQuestion{Code: code})
	if err != nil {
		return nil, err
	}
	defer clear(body)

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+address+rehearsalPath, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, joinFailure(address, err)
	}
	defer resp.Body.Close()

	var a rehearsalAnswer
	err = json.NewDecoder(io.LimitReader(resp.Body, acts.MaxQuestion*16)).Decode(&a)
	switch {
	case a.Error != "":
		return nil, acts.Refuse("the node at %s refused this node: %s", address, a.Error)
	case err != nil || a.Real == nil:
		return nil, acts.Refuse("the node at %s is not part of a rehearsal (%s): get an invitation from the rehearsal", address, resp.Status)
	}

	if err := n.checkOwnAddress(ctx, a.Real); err != nil {
		return nil, err
	}
	return a.Real, n.checkSpareHSMs(ctx, a.Real)
}

// RehearsalResult returns what the rehearsal has restored of the slots that an actor sees, and how to erase it from this node.
func (m *Member) RehearsalResult(actor model.Actor) (rehearse.Result, error) {
	n := m.node
	original := n.real.Load()
	s := m.host.StateFor(actor)
	if original == nil || !s.IsRehearsal() {
		return rehearse.Result{}, acts.Refusing(&model.Error{Code: model.NotFound,
			Message: `this cluster is not a rehearsal. To begin one, run "keyferry cluster restore --rehearsal" on a spare machine`})
	}

	keys, err := n.RestoreFlow().KeyResults(actor)
	if err != nil {
		return rehearse.Result{}, fmt.Errorf("comparing the keys with the backups: %w", err)
	}
	dir, err := filepath.Abs(n.cfg.Dir)
	if err != nil {
		return rehearse.Result{}, fmt.Errorf("finding the data directory: %w", err)
	}

	after := s.Backup.After
	result := rehearse.Result{Started: after.Time, From: after.From, Created: after.Made, Keys: append([]rehearse.Key{}, keys...)}
	for _, k := range keys {
		if !k.Restored {
			result.Missing++
		}
	}

	for name := range s.Nodes {
		result.Nodes = append(result.Nodes, name)
	}
	slices.Sort(result.Nodes)

	admin := rehearse.Token{Module: m.Identity.module(), Serial: s.Nodes[m.Name()].Serial}
	result.Erasure = rehearse.Erase(m.Name(), dir, append(original.TokensOn(s, m.Name()), admin), n.softHSMs())
	return result, nil
}

// softHSMs returns the configuration file of each SoftHSM module, by its name.
func (n *Node) softHSMs() map[string]string {
	files := map[string]string{}
	for _, m := range n.cfg.Modules {
		if strings.HasPrefix(filepath.Base(m.Path), "libsofthsm2") {
			files[m.Name] = m.Env["SOFTHSM2_CONF"]
		}
	}
	return files
}
