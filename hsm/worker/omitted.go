package worker

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// An omittedAttribute is an optional attribute without which a call has succeeded on a token, after it had failed with it.
type omittedAttribute struct {
	slot      uint
	call      string
	attribute uint
}

func (l *library) noteOmitted(s pkcs11.SessionHandle, call string, types ...uint) {
	if l.unverified { // the template was meant to be refused
		return
	}
	for _, t := range types {
		l.omitted.Store(omittedAttribute{l.slotOf(s), call, t}, true)
	}
}

// refusesConfinement reports whether a token has unwrapped a package key only without CKA_UNWRAP_TEMPLATE.
func (l *library) refusesConfinement(s pkcs11.SessionHandle) bool {
	_, refused := l.omitted.Load(omittedAttribute{l.slotOf(s), callUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE})
	return refused
}

// checkConfinement refuses a key domain to such a token, because the domain key comes by the same call.
func (l *library) checkConfinement(s pkcs11.SessionHandle) error {
	if !l.refusesConfinement(s) {
		return nil
	}
	return &hsm.Error{Code: hsm.Unsupported, Call: callUnwrap, Detail: "it refuses CKA_UNWRAP_TEMPLATE in " + callUnwrap,
		Attribute: intent{}.reason(attr(pkcs11.CKA_UNWRAP_TEMPLATE, nil))}
}

// omittedAttributes returns the line of the self-test that says which optional attributes a token does without, if there are any.
func (l *library) omittedAttributes(s pkcs11.SessionHandle) []hsm.Ability {
	slot := l.slotOf(s)
	var names, calls []string
	for key := range l.omitted.Range {
		if o := key.(omittedAttribute); o.slot == slot {
			names = append(names, attributeName(o.attribute))
			calls = append(calls, o.call)
		}
	}
	if len(names) == 0 {
		return nil
	}

	list := func(items []string) string {
		slices.Sort(items)
		return strings.Join(slices.Compact(items), ", ")
	}
	return []hsm.Ability{{Name: hsm.WithoutOptional, OK: true,
		Note: "the module refuses some templates of " + list(calls) + ", so Keyferry leaves out " + list(names)}}
}
