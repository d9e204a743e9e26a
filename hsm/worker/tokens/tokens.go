package tokens

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// OpenModule loads and initializes the library. It is the first call, and comes once.
func (w *Worker) OpenModule(a hsm.OpenArgs) (hsm.Info, error) {
	if w.Lib != nil {
		return hsm.Info{}, &hsm.Error{Code: hsm.Internal, Detail: "the module is loaded already"}
	}
	lib, err := p11.Load(a)
	if err != nil {
		return hsm.Info{}, err
	}
	w.Epoch, w.Direct, w.files = a.Epoch, lib.Direct, a.Files
	w.Lib = lib
	w.DeriveIsFatal = a.DeriveIsFatal
	w.AttributeFiles = openAttributeFiles(a.Journal)
	w.Lib.IdentityOf, w.Lib.NoteWrite = w.identityOf, w.noteWrite
	names, err := w.names()
	if err != nil {
		return hsm.Info{}, p11.Failure(a.Path, err)
	}
	w.origin = originOf(a.Path, names)
	w.origin.addTo(&names)
	w.useProfile(hsm.ProfileOf(names))
	if w.Profile.Networked { // a C call that waits keeps its P until the runtime notices, which delays the other sessions
		runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), w.Profile.Sessions()+w.Profile.Lanes()))
	}
	w.Direct.Configure(w.Profile)
	return w.Info(hsm.Empty{})
}

// names returns what the profile of a module is found by. Tokens are asked only where the module does not tell.
func (w *Worker) names() (hsm.Info, error) {
	i, err := w.Lib.GetInfo()
	if err != nil {
		return hsm.Info{}, err
	}
	info := hsm.Info{Manufacturer: clean(i.ManufacturerID), Description: clean(i.LibraryDescription), Version: VersionText(i.LibraryVersion)}
	if hsm.MakerOf(info) != nil {
		return info, nil
	}
	slots, err := w.Lib.GetSlotList(true)
	for _, slot := range slots {
		if t, err := w.Lib.GetTokenInfo(slot); err == nil {
			info.Tokens = append(info.Tokens, hsm.TokenInfo{Manufacturer: clean(t.ManufacturerID), Model: clean(t.Model), Firmware: VersionText(t.FirmwareVersion)})
		}
	}
	return info, err
}

// Close lets the module write what it holds back. No call is inside it any more.
func (w *Worker) Close() {
	if w.Profile.OverwritesToken() && !w.UsesTokens.Load() { // it would erase the keys that the token's user has created meanwhile
		return
	}

	if w.Lib != nil {
		w.Lib.DisconnectCards()
		w.Lib.Finalize()
	}
}

func (w *Worker) Info(hsm.Empty) (info hsm.Info, err error) {
	err = w.WithReadLock(func() error {
		info, err = w.Describe()
		return err
	})
	return info, p11.Failure("module", err)
}

// nssCryptoSlot is the slot in which NSS only computes, and stores no keys. Its ID is fixed, whereas init_args can change any label.
const nssCryptoSlot = 1

// Describe describes the module and its tokens. The caller holds the lock.
func (w *Worker) Describe() (hsm.Info, error) {
	i, err := w.Lib.GetInfo()
	if err != nil {
		return hsm.Info{}, err
	}
	info := hsm.Info{
		Manufacturer: clean(i.ManufacturerID),
		Description:  clean(i.LibraryDescription),
		Version:      VersionText(i.LibraryVersion),
		Cryptoki:     VersionText(i.CryptokiVersion),
		Profile:      cmp.Or(w.Profile.Name, "PKCS#11 3.0"),
		Overlooks:    w.Profile.Overlooks,
	}
	slots, err := w.Lib.GetSlotList(true)
	if err != nil {
		return info, err
	}
	for _, slot := range slots {
		if w.Profile.OneToken != "" && slot == nssCryptoSlot {
			continue
		}
		t, err := w.token(slot)
		if err != nil {
			continue // it went away in the meantime
		}
		info.Tokens = append(info.Tokens, t)
	}
	w.origin.addTo(&info)
	w.described.Store(&info)
	return info, nil
}

func (w *Worker) token(slot uint) (hsm.TokenInfo, error) {
	t, err := w.TokenInfo(slot)
	if err != nil {
		return hsm.TokenInfo{}, err
	}
	info := hsm.TokenInfo{
		Number:       clean(t.SerialNumber),
		Label:        clean(t.Label),
		Manufacturer: clean(t.ManufacturerID),
		Model:        clean(t.Model),
		Hardware:     VersionText(t.HardwareVersion),
		Firmware:     VersionText(t.FirmwareVersion),
		SlotID:       slot,
		Initialized:  t.Flags&pkcs11.CKF_TOKEN_INITIALIZED != 0,
		CodeSet:      t.Flags&pkcs11.CKF_USER_PIN_INITIALIZED != 0,
		MinCode:      int(t.MinPinLen),
		MaxCode:      int(t.MaxPinLen),
	}.InRange()
	if !info.Initialized {
		info.Evidence = w.signsOfToken(info)
		info.Initialized = info.Evidence != ""
	}
	if info.Initialized { // SoftHSM sets flags like these on slots without a token, too
		info.CodeCountLow = t.Flags&pkcs11.CKF_USER_PIN_COUNT_LOW != 0
		info.CodeFinalTry = t.Flags&pkcs11.CKF_USER_PIN_FINAL_TRY != 0
		info.CodeLocked = t.Flags&pkcs11.CKF_USER_PIN_LOCKED != 0
		info.CodeToChange = t.Flags&pkcs11.CKF_USER_PIN_TO_BE_CHANGED != 0
	}
	info.ErrorState = t.Flags&pkcs11.CKF_ERROR_STATE != 0
	if w.Profile.OneToken != "" {
		info.Number = "" // zeros, which tell nothing
	}
	open := w.openTokenInSlot(slot)
	info.LoggedIn = open != nil && !open.Removed.Load() && w.loggedIn(open.LoginSession)
	return info, nil
}

// findToken looks a token up each time: a code must never go to a token that has taken another's place.
func (w *Worker) findToken(serial, label string) (hsm.TokenInfo, error) {
	info, err := w.Info(hsm.Empty{})
	if err != nil {
		return hsm.TokenInfo{}, err
	}
	return info.Find(serial, label)
}

func (w *Worker) InitToken(a hsm.InitTokenArgs) (hsm.InitTokenReply, error) {
	defer clear(a.OfficerCode)
	defer clear(a.Code)
	made := hsm.InitTokenReply{Info: new(hsm.Info)}
	err := w.WithWriteLock(func() error { // from the look at the slot to its new code, so that nobody else takes it in between
		free, err := w.freeSlot(a)
		if err != nil {
			return err
		}
		if err := w.initialize(free.SlotID, a); err != nil {
			return err
		}
		made.Slot = free.SlotID
		*made.Info, err = w.Describe()
		if i := slices.IndexFunc(made.Info.Tokens, func(t hsm.TokenInfo) bool { return t.SlotID == made.Slot }); i >= 0 {
			made.Token = made.Info.Tokens[i]
		}
		return err
	})
	return made, p11.Failure("new token "+a.Label, err)
}

// initialize creates a token in a slot. The caller holds the lock for writing.
func (w *Worker) initialize(slot uint, a hsm.InitTokenArgs) error {
	if err := hsm.CheckRoom(w.Direct.Folder); err != nil {
		return err
	}
	if w.Profile.OneToken == "" {
		// miekg takes the officer code as a string; it is random and thrown away after this.
		if err := w.Lib.InitToken(slot, string(a.OfficerCode), a.Label); err != nil {
			return err
		}
	} else {
		a.OfficerCode = nil // such a token comes with an empty one
	}
	s, err := w.sessionIn(slot)
	if err != nil {
		return err
	}
	defer w.Lib.CloseSession(s)
	if err := w.Direct.Login(s, pkcs11.CKU_SO, a.OfficerCode); err != nil {
		return err
	}
	if err := w.Direct.InitPIN(s, a.Code); err != nil {
		return err
	}
	return w.replaceFirst(slot, s, a.Code)
}

// replaceFirst ends the officer's log-in at a new token. Some HSMs let nobody work with the code that an officer has set, so there
// the officer sets another one, and the user changes that. The caller holds the lock for writing.
func (w *Worker) replaceFirst(slot uint, s pkcs11.SessionHandle, code []byte) error {
	t, err := w.TokenInfo(slot)
	if err != nil {
		return err
	}
	if t.Flags&pkcs11.CKF_USER_PIN_TO_BE_CHANGED == 0 {
		return w.Lib.Logout(s)
	}
	first := fmt.Appendf(nil, "%.*s", len(code), rand.Text()+rand.Text())
	defer clear(first)
	if err := w.Direct.InitPIN(s, first); err != nil {
		return err
	}
	if err := w.Lib.Logout(s); err != nil {
		return err
	}
	if err := w.Direct.Login(s, pkcs11.CKU_USER, first); err != nil {
		return err
	}
	if err := w.Direct.SetPIN(s, first, code); err != nil {
		return err
	}
	return w.Lib.Logout(s)
}

func (w *Worker) Login(a hsm.CodeArgs) (hsm.Empty, error) {
	defer clear(a.Code)
	name := "token " + a.Serial
	t, err := w.findToken(a.Serial, a.Label)
	if err != nil {
		return hsm.Empty{}, err
	}
	if w.openTokenInSlot(t.SlotID) != nil { // a module that is logged in takes any code as right
		return hsm.Empty{}, &hsm.Error{Code: hsm.BadInput, Object: name, Detail: "it is open already"}
	}
	if t.CodeLocked {
		return hsm.Empty{}, &hsm.Error{Code: hsm.CodeLocked, Object: name}
	}
	var open *OpenToken
	err = w.WithWriteLock(func() error {
		s, err := w.sessionIn(t.SlotID)
		if err != nil {
			return err
		}
		if err := w.loginUser(s, a.Code); err != nil {
			w.Lib.CloseSession(s)
			return err
		}
		w.Lib.NoteLogin(t.SlotID, a.Serial)
		open = &OpenToken{Slot: t.SlotID, LoginSession: s, Cache: Listing{folder: folderOf(w.files, t.Number)}}
		open.Pool.maxIdle, open.Pool.Limit = w.Profile.Sessions(), w.sessionLimit(t.SlotID)
		w.connectCard(open, t, a.Serial)
		w.mu.Lock()
		w.open[a.Serial] = open
		w.mu.Unlock()
		return nil
	})
	if err == nil {
		w.SweepTemporary(open, open.LoginSession) // what stays is tried again, and reported, by the self-test
	}
	return hsm.Empty{}, p11.Failure(name, err)
}

// openTokenInSlot is the token that somebody logged in to in a slot, nil where there is none.
func (w *Worker) openTokenInSlot(slot uint) *OpenToken {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.open {
		if t.Slot == slot {
			return t
		}
	}
	return nil
}

func (w *Worker) Logout(a hsm.TokenArgs) (hsm.Empty, error) {
	w.mu.Lock()
	t := w.open[a.Serial]
	delete(w.open, a.Serial)
	w.mu.Unlock()
	if t == nil {
		return hsm.Empty{}, nil
	}
	err := w.WithWriteLock(func() error {
		w.closeIdle(t.Pool.end())
		t.spare.end()
		w.closeSpare(t)
		w.Lib.DisconnectCard(t.Slot)
		err := w.Lib.Logout(t.LoginSession)
		w.Lib.CloseSession(t.LoginSession)
		return err
	})
	return hsm.Empty{}, p11.Failure("token "+a.Serial, err)
}

// SetCode changes the user code. It works on open and closed tokens alike (C_SetPIN, PKCS#11 2.40, 5.5).
func (w *Worker) SetCode(a hsm.SetCodeArgs) (hsm.Empty, error) {
	defer clear(a.Old)
	defer clear(a.New)
	name := "token " + a.Serial
	t, err := w.findToken(a.Serial, a.Label)
	if err != nil {
		return hsm.Empty{}, err
	}
	if n := len(a.New); n < t.MinCode || n > t.MaxCode {
		return hsm.Empty{}, &hsm.Error{Code: hsm.CodeLength, Object: name, Detail: fmt.Sprintf("it takes %d to %d bytes", t.MinCode, t.MaxCode)}
	}
	s, err := w.newSession(t.SlotID)
	if err != nil {
		return hsm.Empty{}, p11.Failure(name, err)
	}
	defer w.CloseSession(s)
	err = w.WithWriteLock(func() error { return w.changeCode(s, a.Old, a.New) })
	return hsm.Empty{}, p11.Failure(name, err)
}

func VersionText(v pkcs11.Version) string { return fmt.Sprintf("%d.%d", v.Major, v.Minor) }

// clean makes a text from a module fit for people: valid UTF-8, no control characters, no padding.
func clean(s string) string {
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return -1
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
	return strings.TrimSpace(s)
}
