// Package reader uses smart cards through PKCS#11: any card with an EC key that can agree on secrets. Nothing is written to a
// card, except where a person wants a new key or another PIN. The daemon loads no library itself: see node/slots/cardworker.
package reader

import (
	"bytes"
	"cmp"
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A Reader is a PKCS#11 library, and the cards that it finds. It is not safe for concurrent use.
type Reader struct {
	ctx  *pkcs11.Ctx
	path string
}

// A Card is a smart card that is in a reader.
type Card struct {
	Label  string `json:"label"`
	Serial string `json:"serial"`
	Model  string `json:"model"`
	State  string `json:"state,omitempty"` // why no PIN is tried on it
	Keys   []Key  `json:"keys"`

	Reader     string `json:"reader"`               // name of the reader
	Tries      Tries  `json:"tries,omitempty"`      // of its PIN
	Count      int    `json:"triesLeft,omitempty"`  // the number of tries left, if the card reports it
	PINPad     bool   `json:"pinPad,omitempty"`     // the reader takes the PIN itself, if it is given an empty one
	Software   bool   `json:"software,omitempty"`   // it is a file, and protects no better than a passphrase
	Unreadable bool   `json:"unreadable,omitempty"` // only Reader and State are certain
	PIV        bool   `json:"piv,omitempty"`        // its keys are created with the tool of its manufacturer
	OnlyMarked bool   `json:"onlyMarked,omitempty"` // the library lets only keys with Derives agree on secrets
	YubiKey    string `json:"yubiKey,omitempty"`    // the serial number that is printed on a YubiKey; OpenSC shows another

	slot uint
}

// A Key is an EC key on a card.
type Key struct {
	ID      string `json:"id"` // hexadecimal
	Label   string `json:"label"`
	Curve   string `json:"curve"`
	Point   []byte `json:"point"`   // uncompressed
	Derives bool   `json:"derives"` // the card says that the key is for agreeing on secrets; some do not say so and can

	// The policies of the key, which only a YubiKey reports.
	Touch bool `json:"touch,omitempty"` // the holder has to touch the card
	NoPIN bool `json:"noPin,omitempty"` // the key works without the PIN
}

// Load loads a PKCS#11 library.
func Load(path string) (*Reader, error) {
	ctx := pkcs11.New(path)
	if ctx == nil {
		return nil, Errorf(NoModule, "the PKCS#11 library %s cannot be loaded: check the path, and that its package is installed", path)
	}
	r := &Reader{ctx, path}
	if err := r.initialize(); err != nil {
		defer ctx.Destroy()
		return nil, cmp.Or[error](serviceError(), Errorf(NoModule, "the PKCS#11 library %s does not start: %w", path, err))
	}
	return r, nil
}

// Close unloads the library.
func (r *Reader) Close() {
	_ = r.ctx.Finalize() // the program ends anyway
	r.ctx.Destroy()
}

// Cards lists the cards that are in a reader and can be read. It fails if there are only others.
func (r *Reader) Cards() ([]Card, error) {
	all, err := r.Inserted()
	if err != nil {
		return nil, err
	}
	list := slices.DeleteFunc(slices.Clone(all), func(c Card) bool { return c.Unreadable })
	if len(list) == 0 && len(all) > 0 {
		return nil, Errorf(Failed, "card %s: %s", all[0].Name(), all[0].State)
	}
	return list, nil
}

// Inserted lists all cards, also unreadable ones. If readers are named, by the beginning of their names, it leaves out the others.
func (r *Reader) Inserted(readers ...string) ([]Card, error) {
	slots, err := r.slots()
	if err != nil {
		return nil, err
	}

	library, _ := r.ctx.GetInfo() // without it, the token alone says what it is
	list := []Card{}
	for _, slot := range slots {
		place, err := r.ctx.GetSlotInfo(slot) // after an error, it has no name
		c := Card{Reader: strings.TrimSpace(place.SlotDescription), Keys: []Key{}, slot: slot}
		if (err == nil && place.Flags&pkcs11.CKF_TOKEN_PRESENT == 0) || !Among(c.Reader, readers) {
			continue
		}

		info, err := r.ctx.GetTokenInfo(slot)
		if err == nil {
			if info.Flags&pkcs11.CKF_TOKEN_INITIALIZED == 0 {
				continue // the empty token of SoftHSM
			}
			c.describe(library, info)
			err = r.session(c, false, func(s pkcs11.SessionHandle) (err error) {
				c.Keys, err = r.keys(s)
				return err
			})
		}
		if errors.Is(err, pkcs11.Error(pkcs11.CKR_TOKEN_NOT_PRESENT)) || errors.Is(err, pkcs11.Error(pkcs11.CKR_DEVICE_REMOVED)) {
			continue
		}

		if err != nil {
			c.Unreadable = true
			c.Keys = []Key{}
			c.State = "it cannot be read: insert it again, and check that the PKCS#11 library supports it"
		} else if c.PIV {
			c.readPolicies()
			c.YubiKey = c.readYubiKeySerial()
		}

		list = append(list, c)
	}

	return list, nil
}

// Connected lists the names of the readers, with or without a card.
func (r *Reader) Connected() ([]string, error) {
	slots, err := r.slots()
	var names []string
	for _, slot := range slots {
		if info, err := r.ctx.GetSlotInfo(slot); err == nil {
			names = append(names, strings.TrimSpace(info.SlotDescription))
		}
	}
	return slices.Compact(names), err
}

// slots includes the empty ones: OpenSC reports a card that it does not know only when it is asked about that slot.
func (r *Reader) slots() ([]uint, error) {
	slots, err := r.ctx.GetSlotList(false)
	if err != nil {
		err = Errorf(Failed, "the card readers cannot be listed: %w", err)
	}
	if len(slots) == 0 {
		err = cmp.Or(serviceError(), err)
	}
	return slots, err
}

// Among reports whether a reader is one of the named ones. Without names, each is.
func Among(reader string, names []string) bool {
	return len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(reader, name) })
}

func (c *Card) describe(library pkcs11.Info, token pkcs11.TokenInfo) {
	c.Label = strings.TrimSpace(token.Label)
	c.Serial = strings.TrimSpace(token.SerialNumber)
	c.Model = strings.TrimSpace(token.Model)
	c.Tries = triesOf(token.Flags)
	c.PINPad = token.Flags&pkcs11.CKF_PROTECTED_AUTHENTICATION_PATH != 0
	_, c.State = pinRefusal(token.Flags)
	openSC := strings.HasPrefix(token.ManufacturerID, openSCPIV)
	if openSC && c.Tries == TriesNotLow {
		c.Count = c.countTries()
	}

	profile := hsm.ProfileOf(hsm.Info{Manufacturer: library.ManufacturerID, Description: library.LibraryDescription,
		Tokens: []hsm.TokenInfo{{Manufacturer: token.ManufacturerID, Model: token.Model}}})
	c.Software = profile.Software
	c.PIV = openSC || profile.Creation == hsm.InPIVSlot
	c.OnlyMarked = openSC
}

// Key finds a key of the card by its public point.
func (c Card) Key(point []byte) (Key, bool) {
	i := slices.IndexFunc(c.Keys, func(k Key) bool { return bytes.Equal(k.Point, point) })
	if i < 0 {
		return Key{}, false
	}
	return c.Keys[i], true
}

func (r *Reader) session(c Card, write bool, f func(pkcs11.SessionHandle) error) error {
	flags := uint(pkcs11.CKF_SERIAL_SESSION)
	if write {
		flags |= pkcs11.CKF_RW_SESSION
	}
	s, err := r.ctx.OpenSession(c.slot, flags)
	if err != nil {
		return c.explainError(err)
	}
	defer r.ctx.CloseSession(s)
	return c.explainError(f(s))
}

// Name returns the display name of the card.
func (c Card) Name() string {
	if c.Label == "" {
		return cmp.Or(c.Serial, "in "+c.Reader)
	}
	return fmt.Sprintf("%s (%s)", c.Label, cmp.Or(c.YubiKey, c.Serial))
}

// keys finds the EC keys by their public halves, which can be read without a PIN.
func (r *Reader) keys(s pkcs11.SessionHandle) ([]Key, error) {
	objects, err := r.find(s, pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), pkcs11.NewAttribute(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_EC))
	if err != nil {
		return nil, err
	}

	list := []Key{}
	for _, o := range objects {
		point, err := r.ctx.GetAttributeValue(s, o, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_EC_POINT, nil)})
		if err != nil {
			continue // a key that does not show its public half is of no use here
		}

		var raw []byte
		if rest, err := asn1.Unmarshal(point[0].Value, &raw); err != nil || len(rest) > 0 {
			raw = point[0].Value
		}

		public, err := hsm.PointOn(raw)
		if err != nil {
			continue // on another curve
		}

		k := Key{Curve: fmt.Sprint(public.Curve()), Point: raw, ID: hex.EncodeToString(r.value(s, o, pkcs11.CKA_ID)), Label: string(r.value(s, o, pkcs11.CKA_LABEL))}
		k.Derives = bytes.Equal(r.value(s, o, pkcs11.CKA_DERIVE), []byte{1})
		list = append(list, k)
	}

	return list, nil
}

// value returns an attribute, or nil if the card does not have it.
func (r *Reader) value(s pkcs11.SessionHandle, o pkcs11.ObjectHandle, a uint) []byte {
	v, err := r.ctx.GetAttributeValue(s, o, []*pkcs11.Attribute{pkcs11.NewAttribute(a, nil)})
	if err != nil || len(v) == 0 {
		return nil
	}
	return v[0].Value
}

func (r *Reader) find(s pkcs11.SessionHandle, template ...*pkcs11.Attribute) ([]pkcs11.ObjectHandle, error) {
	if err := r.ctx.FindObjectsInit(s, template); err != nil {
		return nil, err
	}
	defer r.ctx.FindObjectsFinal(s)
	var all []pkcs11.ObjectHandle
	for {
		some, _, err := r.ctx.FindObjects(s, 50)
		if err != nil || len(some) == 0 {
			return all, err
		}
		all = append(all, some...)
	}
}

// use logs in with the first of the PINs, and calls f. It does not try a PIN that could lock the card.
func (r *Reader) use(c Card, write bool, f func(pkcs11.SessionHandle) error, pins ...[]byte) error {
	if c.PINPad {
		c.reset() // or OpenSC would not ask for the PIN of a card that another program has left open
	}
	if !r.present(c) {
		return c.removed(nil)
	}

	tried := false
	defer func() {
		if tried {
			c.reset()
		}
	}()

	return r.session(c, write, func(s pkcs11.SessionHandle) error {
		err := r.mayTry(c, s, pins)
		if err == nil {
			tried = true
			err = r.ctx.Login(s, pkcs11.CKU_USER, string(pins[0]))
			if errors.Is(err, pkcs11.Error(pkcs11.CKR_ARGUMENTS_BAD)) { // ykcs11 reports the length of the management key as the limit
				err = pkcs11.Error(pkcs11.CKR_PIN_LEN_RANGE)
			}
		}
		if err == nil {
			defer r.ctx.Logout(s)
			err = f(s)
		}
		return r.explain(c, err)
	})
}

// present reports whether a card is in the reader. Listing the slots makes a library notice that it is another one.
func (r *Reader) present(c Card) bool {
	slots, err := r.ctx.GetSlotList(true)
	return err == nil && slices.Contains(slots, c.slot)
}

// removalDelay is the longest time that pcscd takes to notice that a card is gone.
const removalDelay = 500 * time.Millisecond

// explain asks the card what an error does not say: how many tries are left, and whether it is still there.
func (r *Reader) explain(c Card, err error) error {
	if errors.Is(err, pkcs11.Error(pkcs11.CKR_PIN_INCORRECT)) {
		info, _ := r.ctx.GetTokenInfo(c.slot) // no flags lead to the general warning
		c.Tries = triesOf(info.Flags)
	}
	if err = c.explainError(err); CodeOf(err) == Failed {
		time.Sleep(removalDelay)
		if !r.present(c) {
			return c.removed(err)
		}
	}
	return err
}

// mayTry returns why the PINs must not be tried on the card, or nil. It reads the card again, which may have been replaced or given another
// PIN since it was listed. A later replacement ends the session s, so the result holds for that session.
func (r *Reader) mayTry(c Card, s pkcs11.SessionHandle, pins [][]byte) error {
	var now Card
	var err error
	if now.Keys, err = r.keys(s); err != nil {
		return err
	}

	info, err := r.ctx.GetTokenInfo(c.slot)
	if err != nil {
		return err
	}

	lost := func(k Key) bool { _, ok := now.Key(k.Point); return !ok }
	if strings.TrimSpace(info.SerialNumber) != c.Serial || slices.ContainsFunc(c.Keys, lost) {
		return c.swapped()
	}
	if code, why := pinRefusal(info.Flags); code != "" {
		return Errorf(code, "no PIN was tried on card %s: %s", c.Name(), why)
	}
	if c.PINPad && !slices.ContainsFunc(pins, func(pin []byte) bool { return len(pin) > 0 }) {
		return nil
	}

	for _, pin := range pins {
		if n := uint(len(pin)); n < info.MinPinLen || (info.MaxPinLen > 0 && n > info.MaxPinLen) || n == 0 {
			return Errorf(BadPIN, "no PIN was tried on card %s: its PIN has %d to %d characters", c.Name(), info.MinPinLen, info.MaxPinLen)
		}
		if bytes.ContainsFunc(pin, unicode.IsControl) {
			return Errorf(BadPIN, "no PIN was tried on card %s: a PIN has no control characters", c.Name())
		}
	}

	return nil
}

// loginAgain gives the card its PIN once more. The caller has checked that it may be tried.
func (r *Reader) loginAgain(s pkcs11.SessionHandle, pin []byte) error {
	_ = r.ctx.Logout(s) // if that fails, so does the login
	return r.ctx.Login(s, pkcs11.CKU_USER, string(pin))
}

// ForBackups returns the default key of a card: its only key, or the only one that is marked for key agreement.
func (c Card) ForBackups() (Key, error) {
	derive := slices.DeleteFunc(slices.Clone(c.Keys), func(k Key) bool { return !k.Derives })
	switch {
	case len(derive) == 1:
		return derive[0], nil
	case len(c.Keys) == 1:
		return c.Keys[0], nil
	case len(c.Keys) == 0:
		return Key{}, fmt.Errorf("card %s shows no EC key: %s", c.Name(), c.NoKeyAdvice())
	case c.OnlyMarked && len(derive) == 0:
		return Key{}, c.wrongSlot()
	}
	return Key{}, fmt.Errorf("card %s has %d EC keys: name one with --key", c.Name(), len(c.Keys))
}
