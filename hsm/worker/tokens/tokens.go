package worker

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// openModule loads and initializes the library. It is the first call, and comes once.
func (w *worker) openModule(a hsm.OpenArgs) (hsm.Info, error) {
	if w.lib != nil {
		return hsm.Info{}, &hsm.Error{Code: hsm.Internal, Detail: "the module is loaded already"}
	}
	ctx := pkcs11.New(a.Path)
	if ctx == nil {
		return hsm.Info{}, &hsm.Error{Code: hsm.ModuleNotLoaded, Object: a.Path, Detail: "not a PKCS#11 library, or one it depends on is missing"}
	}
	var opts []pkcs11.InitializeOption
	if a.InitArgs != "" {
		opts = append(opts, pkcs11.InitializeWithReserved(cString(a.InitArgs)))
	}
	if err := ctx.Initialize(opts...); err != nil {
		return hsm.Info{}, &hsm.Error{Code: hsm.ModuleNotLoaded, Object: a.Path, Detail: err.Error()}
	}
	direct, err := loadCryptoki(ctx, a.Path)
	if err != nil {
		return hsm.Info{}, &hsm.Error{Code: hsm.ModuleNotLoaded, Object: a.Path, Detail: err.Error()}
	}
	if direct.files, err = openCertificateFiles(a.Journal); err != nil {
		return hsm.Info{}, err
	}
	direct.folder = a.Room
	w.epoch, w.direct, w.files = a.Epoch, direct, a.Files
	w.lib = newLibrary(ctx, direct, openJournal(a.Journal))
	w.attributeFiles = openAttributeFiles(a.Journal)
	w.lib.identityOf, w.lib.noteWrite = w.identityOf, w.noteWrite
	names, err := w.names()
	if err != nil {
		return hsm.Info{}, failure(a.Path, err)
	}
	w.origin = originOf(a.Path, names)
	w.origin.addTo(&names)
	w.useProfile(hsm.ProfileOf(names))
	if w.profile.Networked { // a C call that waits keeps its P until the runtime notices, which delays the other sessions
		runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), w.profile.Sessions()+w.profile.Lanes()))
	}
	w.direct.throttles.on = w.profile.Throttles
	w.direct.absences.on = w.profile.Networked
	return w.info(hsm.Empty{})
}

// names returns what the profile of a module is found by. Tokens are asked only where the module does not tell.
func (w *worker) names() (hsm.Info, error) {
	i, err := w.lib.GetInfo()
	if err != nil {
		return hsm.Info{}, err
	}
	info := hsm.Info{Manufacturer: clean(i.ManufacturerID), Description: clean(i.LibraryDescription), Version: version(i.LibraryVersion)}
	if hsm.MakerOf(info) != nil {
		return info, nil
	}
	slots, err := w.lib.GetSlotList(true)
	for _, slot := range slots {
		if t, err := w.lib.GetTokenInfo(slot); err == nil {
			info.Tokens = append(info.Tokens, hsm.TokenInfo{Manufacturer: clean(t.ManufacturerID), Model: clean(t.Model), Firmware: version(t.FirmwareVersion)})
		}
	}
	return info, err
}

// close lets the module write what it holds back. No call is inside it any more.
func (w *worker) close() {
	if w.profile.OverwritesToken() && !w.usesTokens.Load() { // it would erase the keys that the token's user has created meanwhile
		return
	}

	if w.lib != nil {
		for slot := range w.lib.cards.Range {
			w.lib.disconnectCard(slot)
		}
		w.lib.Finalize()
	}
}

func (w *worker) info(hsm.Empty) (info hsm.Info, err error) {
	err = w.withReadLock(func() error {
		info, err = w.describe()
		return err
	})
	return info, failure("module", err)
}

// nssCryptoSlot is the slot in which NSS only computes, and stores no keys. Its ID is fixed, whereas init_args can change any label.
const nssCryptoSlot = 1

// describe describes the module and its tokens. The caller holds the lock.
func (w *worker) describe() (hsm.Info, error) {
	i, err := w.lib.GetInfo()
	if err != nil {
		return hsm.Info{}, err
	}
	info := hsm.Info{
		Manufacturer: clean(i.ManufacturerID),
		Description:  clean(i.LibraryDescription),
		Version:      version(i.LibraryVersion),
		Cryptoki:     version(i.CryptokiVersion),
		Profile:      cmp.Or(w.profile.Name, "PKCS#11 3.0"),
		Overlooks:    w.profile.Overlooks,
	}
	slots, err := w.lib.GetSlotList(true)
	if err != nil {
		return info, err
	}
	for _, slot := range slots {
		if w.profile.OneToken != "" && slot == nssCryptoSlot {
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

func (w *worker) token(slot uint) (hsm.TokenInfo, error) {
	t, err := w.tokenInfo(slot)
	if err != nil {
		return hsm.TokenInfo{}, err
	}
	info := hsm.TokenInfo{
		Number:       clean(t.SerialNumber),
		Label:        clean(t.Label),
		Manufacturer: clean(t.ManufacturerID),
		Model:        clean(t.Model),
		Hardware:     version(t.HardwareVersion),
		Firmware:     version(t.FirmwareVersion),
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
	if w.profile.OneToken != "" {
		info.Number = "" // zeros, which tell nothing
	}
	open := w.openTokenInSlot(slot)
	info.LoggedIn = open != nil && !open.removed.Load() && w.loggedIn(open.loginSession)
	return info, nil
}

// findToken looks a token up each time: a code must never go to a token that has taken another's place.
func (w *worker) findToken(serial, label string) (hsm.TokenInfo, error) {
	info, err := w.info(hsm.Empty{})
	if err != nil {
		return hsm.TokenInfo{}, err
	}
	return info.Find(serial, label)
}

func (w *worker) initToken(a hsm.InitTokenArgs) (hsm.InitTokenReply, error) {
	defer clear(a.OfficerCode)
	defer clear(a.Code)
	made := hsm.InitTokenReply{Info: new(hsm.Info)}
	err := w.withWriteLock(func() error { // from the look at the slot to its new code, so that nobody else takes it in between
		free, err := w.freeSlot(a)
		if err != nil {
			return err
		}
		if err := w.initialize(free.SlotID, a); err != nil {
			return err
		}
		made.Slot = free.SlotID
		*made.Info, err = w.describe()
		if i := slices.IndexFunc(made.Info.Tokens, func(t hsm.TokenInfo) bool { return t.SlotID == made.Slot }); i >= 0 {
			made.Token = made.Info.Tokens[i]
		}
		return err
	})
	return made, failure("new token "+a.Label, err)
}

// initialize creates a token in a slot. The caller holds the lock for writing.
func (w *worker) initialize(slot uint, a hsm.InitTokenArgs) error {
	if err := hsm.CheckRoom(w.direct.folder); err != nil {
		return err
	}
	if w.profile.OneToken == "" {
		// miekg takes the officer code as a string; it is random and thrown away after this.
		if err := w.lib.InitToken(slot, string(a.OfficerCode), a.Label); err != nil {
			return err
		}
	} else {
		a.OfficerCode = nil // such a token comes with an empty one
	}
	s, err := w.sessionIn(slot)
	if err != nil {
		return err
	}
	defer w.lib.CloseSession(s)
	if err := w.direct.login(s, pkcs11.CKU_SO, a.OfficerCode); err != nil {
		return err
	}
	if err := w.direct.initPIN(s, a.Code); err != nil {
		return err
	}
	return w.replaceFirst(slot, s, a.Code)
}

// replaceFirst ends the officer's log-in at a new token. Some HSMs let nobody work with the code that an officer has set, so there
// the officer sets another one, and the user changes that. The caller holds the lock for writing.
func (w *worker) replaceFirst(slot uint, s pkcs11.SessionHandle, code []byte) error {
	t, err := w.tokenInfo(slot)
	if err != nil {
		return err
	}
	if t.Flags&pkcs11.CKF_USER_PIN_TO_BE_CHANGED == 0 {
		return w.lib.Logout(s)
	}
	first := fmt.Appendf(nil, "%.*s", len(code), rand.Text()+rand.Text())
	defer clear(first)
	if err := w.direct.initPIN(s, first); err != nil {
		return err
	}
	if err := w.lib.Logout(s); err != nil {
		return err
	}
	if err := w.direct.login(s, pkcs11.CKU_USER, first); err != nil {
		return err
	}
	if err := w.direct.setPIN(s, first, code); err != nil {
		return err
	}
	return w.lib.Logout(s)
}

func (w *worker) login(a hsm.CodeArgs) (hsm.Empty, error) {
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
	var open *openToken
	err = w.withWriteLock(func() error {
		s, err := w.sessionIn(t.SlotID)
		if err != nil {
			return err
		}
		if err := w.loginUser(s, a.Code); err != nil {
			w.lib.CloseSession(s)
			return err
		}
		w.lib.noteLogin(t.SlotID, a.Serial)
		open = &openToken{slot: t.SlotID, loginSession: s, cache: listing{folder: folderOf(w.files, t.Number)}}
		open.pool.maxIdle, open.pool.limit = w.profile.Sessions(), w.sessionLimit(t.SlotID)
		w.connectCard(open, t, a.Serial)
		w.mu.Lock()
		w.open[a.Serial] = open
		w.mu.Unlock()
		return nil
	})
	if err == nil {
		w.sweepTemporary(open, open.loginSession) // what stays is tried again, and reported, by the self-test
	}
	return hsm.Empty{}, failure(name, err)
}

// openTokenInSlot is the token that somebody logged in to in a slot, nil where there is none.
func (w *worker) openTokenInSlot(slot uint) *openToken {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.open {
		if t.slot == slot {
			return t
		}
	}
	return nil
}

func (w *worker) logout(a hsm.TokenArgs) (hsm.Empty, error) {
	w.mu.Lock()
	t := w.open[a.Serial]
	delete(w.open, a.Serial)
	w.mu.Unlock()
	if t == nil {
		return hsm.Empty{}, nil
	}
	err := w.withWriteLock(func() error {
		w.closeIdle(t.pool.end())
		t.spare.end()
		w.closeSpare(t)
		w.lib.disconnectCard(t.slot)
		err := w.lib.Logout(t.loginSession)
		w.lib.CloseSession(t.loginSession)
		return err
	})
	return hsm.Empty{}, failure("token "+a.Serial, err)
}

// setCode changes the user code. It works on open and closed tokens alike (C_SetPIN, PKCS#11 2.40, 5.5).
func (w *worker) setCode(a hsm.SetCodeArgs) (hsm.Empty, error) {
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
		return hsm.Empty{}, failure(name, err)
	}
	defer w.closeSession(s)
	err = w.withWriteLock(func() error { return w.changeCode(s, a.Old, a.New) })
	return hsm.Empty{}, failure(name, err)
}

func version(v pkcs11.Version) string { return fmt.Sprintf("%d.%d", v.Major, v.Minor) }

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
