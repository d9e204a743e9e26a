// This file holds drills that wait for smart cards, and starts them when enough cards have answered.

package restore

import (
	"context"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// A cardDrill is a drill that waits for smart cards, as a restore does.
type cardDrill struct {
	preparedDrill
	view  Opened
	cards *cardRound
}

type cardDrills struct {
	mu   sync.Mutex
	list map[model.Actor]cardDrill // one for each person
}

// put stores a drill until it expires, replacing the actor's previous one.
func (l *cardDrills) put(d cardDrill) {
	l.mu.Lock()
	before := l.list[d.actor]
	if l.list == nil {
		l.list = map[model.Actor]cardDrill{}
	}
	l.list[d.actor] = d
	l.mu.Unlock()
	before.cards.close()
	time.AfterFunc(openBackupLife, func() { l.drop(d) })
}

func (l *cardDrills) drop(d cardDrill) {
	l.mu.Lock()
	if l.list[d.actor].id == d.id {
		delete(l.list, d.actor)
	}
	l.mu.Unlock()
	d.cards.close()
}

func (l *cardDrills) find(id string, actor model.Actor) (cardDrill, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if d, waits := l.list[actor]; waits && d.id == id {
		return d, nil
	}
	return cardDrill{}, acts.Refuse("this drill does not wait for cards any more: start it again with the recovery code")
}

// askDrillCards asks the cards to open the backup key.
func (rs *Restores) askDrillCards(ctx context.Context, caller callers.Caller, p preparedDrill, code *backup.Code) (*Opened, error) {
	m := p.backup.file.Manifest
	now := rs.h.Now().UTC()
	d := cardDrill{preparedDrill: p, view: Opened{ID: p.id, Until: now.Add(openBackupLife),
		Backup: m.ID, Cluster: m.Cluster.Name, Node: m.Node, Created: m.Created, Slots: []Slot{}}}
	var err error
	if d.cards, err = rs.askCards(ctx, caller, p.backup, code, d.view.Until, []*syncpkg.Package{}, true); err != nil {
		return nil, err
	}
	rs.cardDrills.put(d)
	v := d.view
	v.Cards = d.cards.view()
	return &v, nil
}

// WaitingDrill returns the actor's drill that waits for cards.
func (rs *Restores) WaitingDrill(actor model.Actor, id string) (Opened, error) {
	d, err := rs.cardDrills.find(id, actor)
	v := d.view
	v.Cards = d.cards.view()
	return v, err
}

// GiveDrillCard accepts a card's answer. The last required one starts the drill, whose job is Drill in the result.
func (rs *Restores) GiveDrillCard(ctx context.Context, caller callers.Caller, id string, answer []byte) (Opened, error) {
	d, err := rs.cardDrills.find(id, caller.Actor)
	if err != nil {
		return Opened{}, err
	}

	v := d.view
	if err := rs.takeCard(ctx, caller, d.cards, answer, func(r *cardRound, opening *hsm.Opening) error {
		v.Drill = rs.startDrill(d.preparedDrill, func(context.Context) (*hsm.Opening, error) { return opening, nil }, r.round.Close).ID
		r.round = nil // the job closes the round
		return nil
	}); err != nil {
		return Opened{}, err
	}

	v.Cards = d.cards.view()
	if v.Drill != "" {
		rs.cardDrills.drop(d)
	}
	return v, nil
}
