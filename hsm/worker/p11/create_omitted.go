// This file records which optional attributes had to be left out of templates for a token (create_negotiate.go), so that the
// self-test can report them.

package p11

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

func (l *Library) NoteOmitted(s pkcs11.SessionHandle, call string, types ...uint) {
	if l.unverified { // such calls test the module with templates that it should refuse
		return
	}
	for _, t := range types {
		l.omitted.Store(omittedAttribute{l.SlotOf(s), call, t}, true)
	}
}

// OmittedAttributes returns the line of the self-test that says which optional attributes a token does without, if there are any.
func (l *Library) OmittedAttributes(s pkcs11.SessionHandle) []hsm.Ability {
	slot := l.SlotOf(s)
	var names, calls []string
	for key := range l.omitted.Range {
		if o := key.(omittedAttribute); o.slot == slot {
			names = append(names, AttributeName(o.attribute))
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
		Note: "the module refuses some templates of " + list(calls) + ", so Keyferry leaves out " + list(names) +
			" there. No key of a slot is less protected for that"}}
}
