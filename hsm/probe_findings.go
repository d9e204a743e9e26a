// This file derives the findings of a probe from the module's profile, its functions and mechanisms, and a self-test if there is one.

package hsm

import (
	"fmt"
	"slices"
	"strings"
)

// A Finding is a capability, and whether this module has it.
type Finding struct {
	What   string `json:"what"`
	Answer string `json:"answer"` // Works, Fails or Unknown
	Why    string `json:"why,omitempty"`
}

// The answers.
const (
	Works   = "yes"
	Fails   = "no"
	Unknown = "not known"
)

// The findings on copies.
const (
	CopyFromHere = "Copy keys from here to other HSMs"
	CopyToHere   = "Copy keys from other HSMs to here"
)

type namedMechanism struct{ number, name string }

// The mechanisms that copying keys needs besides one for RFC 5649: the first one, and then either the others or RSA-OAEP.
var (
	packageKeys = namedMechanism{"0x1080", "CKM_AES_KEY_GEN"}
	agreement   = []namedMechanism{{"0x1040", "CKM_EC_KEY_PAIR_GEN"}, {"0x1050", "CKM_ECDH1_DERIVE"}, {"0x1105", "CKM_AES_CBC_ENCRYPT_DATA"}}
	forRSA      = namedMechanism{"0x9", "CKM_RSA_PKCS_OAEP"}
	oneStep     = namedMechanism{"0x1054", "CKM_RSA_AES_KEY_WRAP"} // in place of them all
)

// Wrappings are the mechanism numbers that makers give to RFC 5649, in the order in which they are tried. Some mean another
// algorithm by the same number.
var Wrappings = []uint{
	0x210B,     // CKM_AES_KEY_WRAP_KWP (PKCS#11 3.0)
	0x80000171, // Luna
	0x8000216F, // AWS CloudHSM
	0x210A,     // CKM_AES_KEY_WRAP_PAD
}

func (p *Probe) addFindings() {
	maker := p.profile.Maker
	used := slices.ContainsFunc(p.Tokens, func(t ProbedToken) bool { return !t.Empty })
	free := slices.ContainsFunc(p.Tokens, func(t ProbedToken) bool { return t.Empty })
	p.Findings = nil
	add := func(what, answer string, why ...string) {
		why = slices.DeleteFunc(why, func(s string) bool { return s == "" })
		p.Findings = append(p.Findings, Finding{what, answer, strings.Join(why, " ")})
	}

	for _, call := range p.fatal {
		add("Call "+call.Function, Fails, sentence(call.String()), "The function counts as missing.")
	}

	use, how := p.untried(p.profile.Complete)
	if len(p.Tried) > 0 {
		use = Works
		how = ""
	}

	const twins = "Tokens that have the same serial number and the same label cannot be told apart. Give one another label."
	switch twin := slices.ContainsFunc(p.Tokens, func(t ProbedToken) bool { return t.Twin }); {
	case twin && slices.ContainsFunc(p.Tokens, func(t ProbedToken) bool { return !t.Empty && !t.Twin }):
		add("Use existing tokens", use, how, "Not all of them: "+strings.ToLower(twins[:1])+twins[1:])
	case twin:
		add("Use existing tokens", Fails, twins)
	case used:
		add("Use existing tokens", use, how)
	default:
		add("Use existing tokens", Unknown, "The module shows none.")
	}

	if free {
		answer, why := p.untried(p.profile.Complete)
		add("Create tokens", answer, "The module shows an empty slot.", why)
	} else {
		add("Create tokens", Fails, "The module shows no empty slot.", maker.Tokens)
	}

	p.addFunctionFinding(add, "Change authentication codes", "Only the device's own tools can change them, so a generated code is not possible.", "C_SetPIN")
	const change = "Rename keys, make them non-extractable"
	if p.profile.NoSeal {
		add(change, Fails, "Keys can be renamed, but the module does not enforce CKA_EXTRACTABLE.")
	} else if p.profile.Creation == InNetHSM {
		add(change, Fails, "The module shows all keys as neither modifiable nor extractable.")
	} else if p.profile.Family != "" {
		add(change, Fails, "Keys can be renamed, but only new keys can be non-extractable.")
	} else {
		p.addFunctionFinding(add, change, "", "C_SetAttributeValue")
	}

	p.addKeyFindings(add)
	p.addIdentityFinding(add)
	p.addCopyFindings(add, maker)
	p.addCacheFinding(add)
}

const measuredElsewhere = "Known from Keyferry's tests with this module; not tried here."

// untried returns the answer for something that the probe has not done, and that nothing speaks against. A function or a slot that a
// module shows proves nothing, so only Keyferry's own tests with the real module make it a yes.
func (p *Probe) untried(measured bool) (answer, why string) {
	if measured && !p.indirect {
		return Works, measuredElsewhere
	}
	return Unknown, "Expected, but not tried."
}

// addKeyFindings adds the findings on creating keys and certificates.
func (p *Probe) addKeyFindings(add func(string, string, ...string)) {
	piv := p.profile.Creation == InPIVSlot
	const stay = "Keyferry can neither copy them nor back them up."
	answer, why := p.untried(p.profile.Measured)
	switch {
	case piv:
		add("Create keys", answer, why, "This needs the management key.", stay)
	case p.profile.Family == FamilySmartCardHSM:
		add("Create keys", answer, why, "Copies and backups need a DKEK on the card.")
	case p.profile.KeysStay && p.profile.NoOwnKeys:
		add("Create keys", answer, why, stay)
	}

	tried := slices.IndexFunc(p.Tried, func(a Ability) bool { return a.Name == HoldCertificates })
	switch {
	case tried >= 0 && !p.Tried[tried].OK:
		add("Store certificates", Fails, "The test failed: "+p.Tried[tried].Note+".")
	case piv:
		add("Store certificates", answer, why,
			"Keyferry keeps them with their chain, and writes a key's own one to the card when you enter the management key.")
	case p.profile.NoCertificates:
		add("Store certificates", Fails, "Keyferry keeps them instead, so applications do not find them on the token.")
	}

	if why := p.profile.NoDestroy; why != "" {
		add("Destroy keys", Fails, sentence(why))
	}
}

func sentence(s string) string { return strings.ToUpper(s[:1]) + s[1:] + "." }

// addCacheFinding adds whether keys are noticed that other programs create while the module runs.
func (p *Probe) addCacheFinding(add func(string, string, ...string)) {
	const what = "Notice new keys of other programs"
	answer, why := p.untried(p.profile.Measured)
	switch p.profile.cache {
	case neverCaches:
		add(what, answer, why)
	case oneProcess:
		add(what, Fails, oneProcessAdvice)
	case caches:
		add(what, answer, why, "The module caches its objects. Keyferry checks them in a second process, and restarts the module when they have changed.")
	case cachesOnCard:
		if p.profile.Family == FamilySmartCardHSM {
			add(what, answer, why, "Keyferry restarts OpenSC's module when another program has used the card.")
		} else {
			add(what, Fails, cardAdvice)
		}
	case mayCache:
		add(what, Unknown, fmt.Sprintf("If the module caches its objects, "+
			"Keyferry finds that out within %.0f minutes of a new public key or certificate, and then restarts the module when they have changed.",
			unknownPause.Minutes()))
	}
}

// addIdentityFinding adds whether a node can keep its own keys here.
func (p *Probe) addIdentityFinding(add func(string, string, ...string)) {
	const what, otherwise = "Hold the identity of a node", "Name another module, such as SoftHSM, as admin_module in the configuration."
	i := slices.IndexFunc(p.Tried, func(a Ability) bool { return a.Name == HoldIdentity })
	switch {
	case i >= 0 && p.Tried[i].OK:
		add(what, Works)
	case p.profile.NoOwnKeys:
		add(what, Fails, otherwise)
	case i >= 0:
		add(what, Fails, "The test failed: "+p.Tried[i].Note+".", otherwise)
	case p.profile.Complete && !p.indirect:
		add(what, Works, measuredElsewhere)
	default:
		add(what, Unknown, "To find out, try it on an empty token (--try).")
	}
}

// addFunctionFinding adds a finding that depends on whether the module has some functions.
func (p *Probe) addFunctionFinding(add func(string, string, ...string), what, otherwise string, functions ...string) {
	if m := p.lacks(functions...); m != "" {
		add(what, Fails, m, otherwise)
		return
	}
	answer, why := p.untried(p.profile.Complete)
	add(what, answer, why)
}

// lacks returns a sentence that names those of the functions that the module does not have, or "" if it has all.
func (p *Probe) lacks(functions ...string) string {
	missing := slices.DeleteFunc(functions, func(f string) bool { return !slices.Contains(p.Missing, f) })
	if len(missing) == 0 {
		return ""
	}
	return "The module has no " + strings.Join(missing, " and no ") + "."
}

func (p *Probe) addCopyFindings(add func(string, string, ...string), maker Maker) {
	unlisted := p.unlisted()
	for _, way := range []struct{ what, function, only, switched string }{
		{CopyFromHere, "C_WrapKey", OnlySend, maker.Send},
		{CopyToHere, "C_UnwrapKey", OnlyReceive, maker.Receive},
	} {
		switch m := p.lacks(way.function); {
		case m != "":
			add(way.what, Fails, m, maker.Own)
		case p.profile.KeysStay:
			add(way.what, Fails, sentence(keysStay), maker.Own)
		case p.outdated() != "":
			add(way.what, Fails, sentence(p.outdated()), maker.Own)
		case len(p.Tried) > 0:
			if why := Travels(p.Tried, way.only); why != "" {
				add(way.what, Fails, why, way.switched, maker.Own)
			} else {
				add(way.what, Works)
			}
		case p.profile.Complete && !p.indirect:
			add(way.what, Works, measuredElsewhere)
		case len(p.Tokens) == 0:
			add(way.what, Unknown, "The module shows no token.")
		case unlisted != "" && p.profile.proxied:
			add(way.what, Fails, unlisted, proxyAdvice, maker.Own)
		case unlisted != "":
			add(way.what, Fails, unlisted, maker.Own)
		default:
			add(way.what, Unknown, "All that it takes is listed. To find out, try it on an empty token (--try).", way.switched, maker.Own)
		}
	}
}

// unlisted names the required mechanisms that no token lists. It returns "" if one token lists all that is needed.
func (p *Probe) unlisted() (why string) {
	for _, t := range p.Tokens {
		lists := func(m namedMechanism) bool { return slices.Contains(t.Mechanisms, m.number) }
		if lists(oneStep) {
			return ""
		}

		var missing []string
		if !lists(packageKeys) {
			missing = append(missing, packageKeys.name)
		}

		if !lists(forRSA) {
			for _, m := range agreement {
				if !lists(m) || slices.Contains(p.Missing, "C_DeriveKey") {
					missing = append(missing, m.name)
				}
			}
		}

		if !slices.ContainsFunc(Wrappings, func(n uint) bool { return slices.Contains(t.Mechanisms, fmt.Sprintf("0x%X", n)) }) {
			missing = append(missing, "AES key wrap with padding (RFC 5649)")
		}
		if len(missing) == 0 {
			return ""
		}
		why = "The token does not list " + strings.Join(missing, ", ") + "."
	}

	return why
}
