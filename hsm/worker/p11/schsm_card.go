// This file manages the worker's own PC/SC connection to a SmartCard-HSM, next to that of the PKCS#11 module OpenSC. The other
// schsm files use it for commands that OpenSC lacks. It is made when the user logs in, and relies on OpenSC's login.

package worker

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

// A smartCard is a second connection to a SmartCard-HSM that OpenSC has logged in to.
type smartCard struct {
	*schsm.Card
	token   *openToken
	serial  string
	journal *journal
	files   map[schsm.File]bool // the card's files at the time of the login
	stale   atomic.Bool         // the module shows a key wrongly until it is restarted
}

// cardPatience limits the wait for a card that OpenSC never releases, as with its option lock_login.
const cardPatience = 10 * time.Second

// connectCard connects to the card of a token, if it is a SmartCard-HSM. Without that the token signs, but neither copies nor creates keys.
func (w *worker) connectCard(t *openToken, info hsm.TokenInfo, serial string) {
	if w.epoch == 0 || !hsm.ProfileOf(hsm.Info{Tokens: []hsm.TokenInfo{info}}).OnCard() {
		return
	}

	module, _ := w.lib.GetInfo()
	if hsm.ProfileOf(hsm.Info{Manufacturer: module.ManufacturerID, Tokens: []hsm.TokenInfo{info}}).Family != hsm.FamilySmartCardHSM {
		return
	}

	slot, _ := w.lib.GetSlotInfo(t.slot) // after a failure the name is empty, and matches no reader
	c := &smartCard{token: t, serial: serial, journal: w.lib.journal}
	done := make(chan error, 1)
	go func() {
		var err error
		c.Card, err = schsm.Open(strings.TrimSuffix(slot.SlotDescription, "..."), info.Number) // OpenSC shortens long names
		done <- err
	}()

	err := errors.New("it stays locked")
	select {
	case err = <-done:
	case <-time.After(cardPatience):
	}
	if err == nil {
		c.Do(func() (err error) { c.files, err = c.Files(); return err }) // after a failure, cardChanged reports a change
		if w.profile.Family == "" {                                       // it also does for a card that was absent when the profile was chosen
			c.files = nil
		}
		w.lib.cards.Store(t.slot, c)
	} else if !errors.Is(err, errors.ErrUnsupported) {
		t.cardErr = err
	}
}

// checkCard returns an error if connectCard has failed.
func (t *openToken) checkCard() error {
	if t.cardErr == nil {
		return nil
	}
	return &hsm.Error{Code: hsm.Unsupported, Detail: "no second connection to the card: " + t.cardErr.Error(),
		Advice: "Switch off lock_login and connect_exclusive in opensc.conf, and restart Keyferry"}
}

// disconnectCard must precede the end of the process, or pcscd resets the card.
func (l *library) disconnectCard(slot any) {
	if c, found := l.cards.LoadAndDelete(slot); found {
		c.(*smartCard).Close()
	}
}

// cardIn returns the connection to the card in a slot, or nil.
func (l *library) cardIn(slot uint) *smartCard {
	found, _ := l.cards.Load(slot)
	c, _ := found.(*smartCard)
	return c
}

// cardOf returns the connection to the card of a session, or nil if the token is no connected SmartCard-HSM.
func (l *library) cardOf(s pkcs11.SessionHandle) (*smartCard, error) {
	if l.profile.Family != hsm.FamilySmartCardHSM {
		return nil, nil
	}
	session, err := l.GetSessionInfo(s)
	if err != nil { // OpenSC closes the sessions when it notices that the login is lost
		return nil, pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
	}
	return l.cardIn(session.SlotID), nil
}

// do runs f with exclusive access to the card, after checking the login. f must not call the module, which would wait for the card.
func (c *smartCard) do(f func() error) error {
	if c.token.removed.Load() {
		return pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
	}
	return c.token.noteIfRemoved(cardError(c.Do(func() error {
		if err := c.CheckLogin(); err != nil {
			return err
		}
		return f()
	}), hsm.Device))
}

// cardChanged reports whether a card has other files than those that the module has read.
func (w *worker) cardChanged(a hsm.TokenArgs) (changed bool, err error) {
	err = w.withSession(a.Serial, func(t *openToken, _ pkcs11.SessionHandle) error {
		c := w.lib.cardIn(t.slot)
		if c == nil {
			return nil
		}
		return c.do(func() error {
			files, err := c.Files()
			changed = c.stale.Load() || !maps.Equal(files, c.files)
			return err
		})
	})
	return changed, failure("token "+a.Serial, err)
}
