// This file connects to the SmartCard-HSM of a token (p11/schsm_card.go), and notices when its files have changed.

package tokens

import (
	"errors"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// connectCard connects to the card of a token, if it is a SmartCard-HSM. Without that the token signs, but neither copies nor creates keys.
func (w *Worker) connectCard(t *OpenToken, info hsm.TokenInfo, serial string) {
	if w.Epoch == 0 || !hsm.ProfileOf(hsm.Info{Tokens: []hsm.TokenInfo{info}}).OnCard() {
		return
	}

	module, _ := w.Lib.GetInfo()
	if hsm.ProfileOf(hsm.Info{Manufacturer: module.ManufacturerID, Tokens: []hsm.TokenInfo{info}}).Family != hsm.FamilySmartCardHSM {
		return
	}

	if err := w.Lib.OpenCard(t.Slot, &t.Presence, serial, info.Number); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		t.cardErr = err
	}
}

// CheckCard returns an error if connectCard has failed.
func (t *OpenToken) CheckCard() error {
	if t.cardErr == nil {
		return nil
	}
	return &hsm.Error{Code: hsm.Unsupported, Detail: "no second connection to the card: " + t.cardErr.Error(),
		Advice: "Switch off lock_login and connect_exclusive in opensc.conf, and restart Keyferry"}
}

// CardChanged reports whether a card has other files than those that the module has read.
func (w *Worker) CardChanged(a hsm.TokenArgs) (changed bool, err error) {
	err = w.WithSession(a.Serial, func(t *OpenToken, _ pkcs11.SessionHandle) error {
		c := w.Lib.CardIn(t.Slot)
		if c == nil {
			return nil
		}
		changed, err = c.HasChanged()
		return err
	})
	return changed, p11.Failure("token "+a.Serial, err)
}
