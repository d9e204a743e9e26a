// This file lets one request to smart cards serve several key domains and backups that have the same backup key.

package restore

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
)

// sharedKeyLife is the time within which a key must be taken after its last card. It is destroyed otherwise.
const sharedKeyLife = 2 * time.Minute

// Purposes are what one request to smart cards opens.
type Purposes struct {
	Domains []string // the labels of their slots
	Backups []backup.Manifest
	Slots   []string // all slots that are concerned
}

// A SharedKey is a backup key that smart cards have opened. It serves only the purposes that their request has named.
//
// The zero value is a key that is still closed. An action that gets it runs all its checks, and then fails with NeedsCards.
type SharedKey struct {
	request  string // the ID of the Opened that the cards have answered
	public   []byte
	purposes Purposes
	opening  *hsm.Opening
}

// Close destroys the key. The backups that it has opened stay open until their request is cancelled or expires.
func (k *SharedKey) Close() { k.opening.Close() }

func (k *SharedKey) opensDomain(lock hsm.Lock, slot string) bool {
	return bytes.Equal(k.public, lock.Public) && slices.Contains(k.purposes.Domains, slot)
}

func (k *SharedKey) opensBackup(b backupKeys) bool {
	named := slices.ContainsFunc(k.purposes.Backups, func(m backup.Manifest) bool { return m.ID == b.file.Manifest.ID })
	return named && bytes.Equal(k.public, b.lock.Public)
}

// NeedsCards is the error of an action that lacks nothing but its SharedKey.
type NeedsCards struct {
	lock  hsm.Lock
	names []string
}

func (*NeedsCards) Error() string { return "this needs smart cards" }

// AskCards starts one request for the key that an action needs, and for further purposes of the same key. GiveCard takes the answers,
// and TakeKey the result. Each use of the key is authorized and recorded on its own.
func (rs *Restores) AskCards(ctx context.Context, caller callers.Caller, need *NeedsCards, p Purposes) (Opened, error) {
	now := rs.h.Now().UTC()
	r := rs.newRequest(caller.Actor, now)
	request := card.Request{Until: r.view.Until, Backup: &card.Backup{Cluster: r.view.Cluster, Node: r.view.Node, Created: now}}

	var backups []card.Backup
	for _, m := range p.Backups {
		backups = append(backups, cardBackup(m))
	}
	request.SetOpens(p.Domains, backups)

	by := cardAsker{caller: caller, permission: model.MaySynchronize, object: "slot/" + p.Slots[0], purpose: p.describe(), scope: model.NewScope(p.Slots)}
	if len(p.Domains) > 0 {
		by.permission = model.MayManageSlots
		by.object = "slot/" + p.Domains[0]
	}

	var err error
	if r.cards, err = rs.collect(ctx, by, need.lock, nil, request, need.names); err != nil {
		return Opened{}, err
	}

	r.cards.shared = &SharedKey{request: r.view.ID, public: need.lock.Public, purposes: p}
	rs.waiting.add(r, now)
	r.view.Cards = r.cards.view()
	return r.view, nil
}

// describe words the purposes for the audit log.
func (p Purposes) describe() string {
	var parts []string
	if len(p.Domains) > 0 {
		parts = append(parts, "for the key domain of slot "+text.Some(p.Domains, 5))
	}

	var ids []string
	for _, m := range p.Backups {
		ids = append(ids, m.ID)
	}
	if len(ids) > 0 {
		parts = append(parts, "to restore keys; backup "+text.Some(ids, 5))
	}
	return strings.Join(parts, ", and ")
}

// TakeKey returns, once, the key that the cards have opened for a request of AskCards. The caller closes it.
func (rs *Restores) TakeKey(actor model.Actor, id string) (*SharedKey, error) {
	open, err := rs.waiting.find(id, actor, rs.h.Now())
	if err != nil {
		return nil, err
	}

	if r := open.cards; r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		if key := r.shared; key != nil && key.opening != nil {
			r.shared = nil
			return key, nil
		}
	}
	return nil, acts.Refuse("no backup key is open for this request")
}

// OpenWith is Open for a caller that asks for smart cards itself. The backups that one key opens do not replace each other.
func (rs *Restores) OpenWith(ctx context.Context, caller callers.Caller, key *SharedKey, from io.ReaderAt, size int64, typed []byte,
	slots ...string) (Opened, error) {
	return rs.open(ctx, caller, backupInput{from: from, size: size, typed: typed, key: key}, slots)
}
