package hsm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Profile describes a family of devices before any test. Other code consults the profile, and never the name of a module.
// The profile of an unknown module has no name, and assumes PKCS#11 3.0.
type Profile struct {
	Maker
	Source string // where the facts are from

	Complete bool // it has every function and no policies, so all its tokens can do everything
	KeysStay bool // no private key can be exported or imported through PKCS#11
	Quirks

	// Networked is true where a call can be a round trip, and the device works for many sessions at once.
	Networked bool
	// Throttles is true where the device limits the rate of calls, and refuses the excess with a general error.
	Throttles bool
	// CallBudget is the default for Config.CallBudget. Where both are zero, background work is paced by the time that it takes.
	CallBudget int

	Family        string // of devices that copy keys by SchemeOwner
	UniqueSerials bool   // no two devices have the same serial number

	mixed    bool // the module has tokens of several makers
	proxied  bool // the device is behind a proxy
	cache    caching
	before   *revision
	least    minimum
	noRSA    string          // why this version must create no RSA keys: they would become wrap keys, which cannot sign
	advice   map[uint]string // Error.Advice by CK_RV
	keywords []string        // in lower case; one of them occurs in the description of its modules or tokens
}

// Quirks are the ways in which the maker's own module differs from the standard.
type Quirks struct {
	// KWP is the mechanism that implements RFC 5649, for tokens that list none. In SoftHSM, that is CKM_AES_KEY_WRAP_PAD. NSS uses
	// that name for RFC 3394 over padded data, and CKM_AES_KEY_WRAP_KWP for RFC 5649.
	KWP uint
	// ECPoint is an attribute that must carry the bare public point when an EC private key is unwrapped; 0 for none.
	ECPoint uint
	// Copies is true where C_CopyObject puts a session object of any class on the token. In SoftHSM
	// that writes the object's file once and whole, where C_UnwrapKey to the token writes it thirty times.
	Copies bool
	// Fills is true where secret values are padded with zeros to a multiple of 8 bytes before they are wrapped.
	Fills bool
	// Overlooks is true where a process that writes does not see what others wrote just before.
	Overlooks bool
	// NoDates is true where a private object with CKA_START_DATE or CKA_END_DATE cannot be read back.
	NoDates bool
	// NoUsages is true where the module chooses the usages of private keys and public key objects.
	NoUsages bool
	// NoMechanisms is true where keys cannot be restricted to some mechanisms.
	NoMechanisms bool
	// NoSeal is true where CKA_EXTRACTABLE=false is shown but not enforced: such keys can still be wrapped.
	NoSeal bool
	// NoData is true where no data object can be put on a token.
	NoData bool
	// NoWhole is true where CKM_RSA_AES_KEY_WRAP must not be used even if it is listed: SoftHSM 2.7 ignores the hash in its
	// parameters, and no other module can open the result.
	NoWhole bool
	// SoftOAEP is true where the module is software without reliable RSA-OAEP with SHA-256. The worker then does that for package
	// keys, once it has proved that the token is in its own process.
	SoftOAEP bool
	// NoOAEPLabel is true where the label of RSA-OAEP is ignored in decryption, which then accepts the wrong ciphertexts.
	NoOAEPLabel bool
	// NoEdwards is true where Ed25519 keys are neither wrapped nor unwrapped in the form of RFC 8410.
	NoEdwards bool
	// Terse is true where an RSA key that wraps is its modulus in CKA_VALUE, what is unwrapped needs its algorithm, and attributes
	// follow from a key's capabilities: one that may unwrap can do nothing else, and all can be renamed and destroyed.
	Terse bool
	// OneToken is the default label of the token in modules that come with just one, an empty officer code and a
	// serial number of zeros, so that it is addressed by its label.
	OneToken string

	// Missing are the functions that the module lacks, where asking it in a second process would reset the card.
	Missing []string
	// SharedUsages is true where the usages of a public key are derived from those of its private key, and cannot be given.
	SharedUsages bool
	// RSADecrypts is true where an RSA key can sign a digest only if it may also decrypt.
	RSADecrypts bool
	// NoP521 is true where the module creates keys on P-521, and cannot read their public point.
	NoP521 bool
	// NISTCurves is true where the module has neither secp256k1 nor the Brainpool curves. PKCS#11 has no way to ask for curves.
	NISTCurves bool
	// KeepsLoaded is true where the device has room for few keys at a time, and the module unloads none.
	KeepsLoaded bool
	// RacySessions is true where sessions must not be opened or closed concurrently.
	RacySessions bool
	// SessionLogins is true where a login holds only for the session in which it was made.
	SessionLogins bool
	// OwnSessionKeys is true where the maker does not promise that other sessions can use a session's keys.
	OwnSessionKeys bool
	// Creation is the way in which the module creates key pairs.
	Creation Creation
	// NoOwnKeys is true where Keyferry creates no key for itself, not even for a test: it would be of no use, and would take a
	// PIV slot, cost money or be impossible to delete.
	NoOwnKeys bool
	// NoCertificates is true where the token's user cannot store certificates.
	NoCertificates bool
	// Placeholder begins the issuer's common name in certificates that the module generates for keys that have none.
	Placeholder string
	// NoDestroy says why keys cannot be destroyed, and what to do instead; empty where they can.
	NoDestroy string
}

// Creation is a way to create key pairs.
type Creation int

// The ways to create key pairs.
const (
	ByTemplate Creation = iota // as PKCS#11 says
	InPIVSlot                  // the ID names a PIV slot, the label follows from that, and the management key is needed
	InCloudKMS                 // from a label and an algorithm, to which the key is then limited; the service chooses the ID
	InNetHSM                   // from a label, which is also the ID; the key has all usages of its type
)

// A revision describes how a module differs before a certain version.
type revision struct {
	version string
	change  func(*Quirks)
}

// caching says whether a module hides changes that other programs make after it was initialized.
type caching int

const (
	mayCache caching = iota
	neverCaches
	oneProcess // it reads its token when it is loaded and overwrites it when it ends, so no other program may use that
	caches
	cachesOnCard // and a second process could end the card's login, so none is started
)

// OnCard reports whether the tokens are smart cards, whose login a second process could end.
func (p Profile) OnCard() bool { return p.cache == cachesOnCard }

// OverwritesToken reports whether C_Finalize replaces the token with the process's own copy of it.
func (p Profile) OverwritesToken() bool { return p.cache == oneProcess }

// Sessions returns how many signatures a token is asked for at once.
func (p Profile) Sessions() int {
	if p.Networked {
		return networkSessions
	}
	return SignSessions
}

// Lanes returns how many keys a token reads, wraps or imports at once.
func (p Profile) Lanes() int {
	if p.Networked {
		return networkLanes
	}
	return 1
}

// ProfileOf returns the profile that matches the descriptions of a module and its tokens. If those are of several makers, it names
// none: see [Info.ProfileOf].
func ProfileOf(i Info) Profile {
	found, own := ownRow(i)
	if own {
		found = found.inVersion(i.Version)
	} else {
		found = commonProfile(i)
	}

	if found.Family == FamilySmartCardHSM && !strings.HasPrefix(i.Manufacturer, "OpenSC") { // its adapter shares OpenSC's login
		found.Family = ""
	}

	found.proxied = i.Remote || i.Elsewhere || i.Manufacturer == p11Kit
	if i.Remote || i.Elsewhere {
		found.Send = strings.TrimSpace(found.Send + " " + proxyAdvice)
		found.Receive = strings.TrimSpace(found.Receive + " " + proxyAdvice)
	}
	if i.Elsewhere {
		found.Complete = false
		found.SoftOAEP = false
	}

	found.noRSA = found.least.outdated(i.Description, i.Version)
	found.KWP = cmp.Or(found.KWP, keyWrapKWP)
	return found
}

// inVersion returns the profile for a version of the maker's module.
func (p Profile) inVersion(version string) Profile {
	if p.before != nil && olderThan(version, p.before.version) {
		p.before.change(&p.Quirks)
	}
	return p
}

// ProfileNamed returns the row with a name, or the zero Profile.
func ProfileNamed(name string) Profile {
	if at := slices.IndexFunc(profiles, func(p Profile) bool { return p.Name == name }); at >= 0 {
		return profiles[at]
	}
	return Profile{}
}

// advise adds what is known about an error of this device.
func (p Profile) advise(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		e.Advice = cmp.Or(p.Advice(e.RV), e.Advice)
	}
	return err
}

// adviseKeys is advise for the errors of single keys in a reply.
func (m *Module) adviseKeys(reply any) {
	advise := func(e *Error) {
		if e != nil {
			m.Profile().advise(e)
		}
	}

	switch r := reply.(type) {
	case *UnwrapReply:
		for _, k := range r.Keys {
			advise(k.Err)
		}
	case *WrapReply:
		for _, k := range r.Keys {
			advise(k.Err)
		}
	}
}

// Advice returns the Error.Advice for a return value of this device, or "".
func (p Profile) Advice(rv uint) string { return cmp.Or(p.advice[rv], generalAdvice[rv]) }

func (p Profile) matches(texts ...string) bool {
	text := strings.ToLower(strings.Join(texts, "\n"))
	return slices.ContainsFunc(p.keywords, func(word string) bool { return strings.Contains(text, word) })
}

// olderThan compares versions in the format of Info and TokenInfo. A malformed version is the oldest.
func olderThan(version, other string) bool {
	var a, b [2]int
	fmt.Sscanf(version, "%d.%d", &a[0], &a[1])
	fmt.Sscanf(other, "%d.%d", &b[0], &b[1])
	return slices.Compare(a[:], b[:]) < 0
}

// Profile returns the module's profile, or the zero Profile before its first child has started. It does not block.
func (m *Module) Profile() Profile {
	if p := m.profile.Load(); p != nil {
		return *p
	}
	return Profile{}
}

// learnProfile records the profile of the module, which stays known while a device is unplugged.
func (m *Module) learnProfile(i Info) {
	if p := ProfileOf(i); p.Name != "" || p.mixed || m.profile.Load() == nil {
		m.profile.Store(&p)
	}
	m.learnTokenProfiles(i)
}

// Profile returns the profile of the token. It does not block.
func (t *Token) Profile() Profile {
	if p, known := t.module.tokenProfiles.Load(t.Serial); known {
		return *p.(*Profile)
	}
	return t.module.Profile()
}
