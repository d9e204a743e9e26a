// This file manages the worker's own PC/SC connection to a SmartCard-HSM, next to that of the PKCS#11 module OpenSC. The other
// schsm files use it for commands that OpenSC lacks. It is made when the user logs in, and relies on OpenSC's login.

package p11

import (
	"errors"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/schsm"
	"github.com/miekg/pkcs11"
)

// A SmartCard is a second connection to a SmartCard-HSM that OpenSC has logged in to.
type SmartCard struct {
	*schsm.Card
	token   *Presence
	serial  string
	journal *Journal
	files   map[schsm.File]bool // the card's files at the time of the login
	Stale   atomic.Bool         // the module shows a key wrongly until it is restarted
}

// cardPatience limits the wait for a card that OpenSC never releases, as with its option lock_login.
const cardPatience = 10 * time.Second

// OpenCard connects to the card in a slot, which CardIn then returns. number is the serial number that its token shows.
func (l *Library) OpenCard(slot uint, token *Presence, serial, number string) error {
	reader, _ := l.GetSlotInfo(slot) // after a failure the name is empty, and matches no reader
	c := &SmartCard{token: token, serial: serial, journal: l.Journal}
	done := make(chan error, 1)
	go func() {
		var err error
		c.Card, err = schsm.Open(strings.TrimSuffix(reader.SlotDescription, "..."), number) // OpenSC shortens long names
		done <- err
	}()

	err := errors.New("it stays locked")
	select {
	case err = <-done:
	case <-time.After(cardPatience):
	}
	if err != nil {
		return err
	}

	c.Do(func() (err error) { c.files, err = c.Files(); return err }) // after a failure, HasChanged reports a change
	if l.Profile.Family == "" {                                       // it also does for a card that was absent when the profile was chosen
		c.files = nil
	}
	l.cards.Store(slot, c)
	return nil
}

// DisconnectCard must precede the end of the process, or pcscd resets the card.
func (l *Library) DisconnectCard(slot any) {
	if c, found := l.cards.LoadAndDelete(slot); found {
		c.(*SmartCard).Close()
	}
}

// DisconnectCards is DisconnectCard for all slots.
func (l *Library) DisconnectCards() {
	for slot := range l.cards.Range {
		l.DisconnectCard(slot)
	}
}

// CardIn returns the connection to the card in a slot, or nil.
func (l *Library) CardIn(slot uint) *SmartCard {
	found, _ := l.cards.Load(slot)
	c, _ := found.(*SmartCard)
	return c
}

// CardOf returns the connection to the card of a session, or nil if the token is no connected SmartCard-HSM.
func (l *Library) CardOf(s pkcs11.SessionHandle) (*SmartCard, error) {
	if l.Profile.Family != hsm.FamilySmartCardHSM {
		return nil, nil
	}
	session, err := l.GetSessionInfo(s)
	if err != nil { // OpenSC closes the sessions when it notices that the login is lost
		return nil, pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
	}
	return l.CardIn(session.SlotID), nil
}

// do runs f with exclusive access to the card, after checking the login. f must not call the module, which would wait for the card.
func (c *SmartCard) do(f func() error) error {
	if c.token.Removed.Load() {
		return pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
	}
	return c.token.NoteIfRemoved(cardError(c.Do(func() error {
		if err := c.CheckLogin(); err != nil {
			return err
		}
		return f()
	}), hsm.Device))
}

// HasChanged reports whether the card has other files than at the login, or the module shows a key wrongly.
func (c *SmartCard) HasChanged() (changed bool, err error) {
	err = c.do(func() error {
		files, err := c.Files()
		changed = c.Stale.Load() || !maps.Equal(files, c.files)
		return err
	})
	return changed, err
}
