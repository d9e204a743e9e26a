// This file finds a template that the module accepts. Modules refuse attributes that others require, and do not say which. So a
// refused template is offered again in other variants, with implied attributes added or with some left out. No variant for a real
// key lacks an essential attribute (create_attributes.go), and the new object is compared with the original template afterwards.

package p11

import (
	"slices"
	"strings"

	"github.com/miekg/pkcs11"
)

// A templatePair is one variant of the templates of a call. Only a key pair has a public template.
type templatePair struct{ public, object Attributes }

func (f templatePair) equal(other templatePair) bool {
	return slices.Equal(f.public, other.public) && slices.Equal(f.object, other.object)
}

// An omission says which attributes a variant leaves out: those of some types, and perhaps all optional ones. Essential attributes
// always stay.
type omission struct {
	types       []uint
	allOptional bool
}

// omissions returns the omissions to try, from the smallest change to the largest.
func omissions(f templatePair) []omission {
	names := []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL}
	all := slices.Concat(f.object, f.public)

	var list []omission
	for _, allOptional := range []bool{false, true} {
		list = append(list, omission{nil, allOptional})
		for _, t := range typesOf(all) {
			list = append(list, omission{[]uint{t}, allOptional})
		}
		list = append(list, omission{names, allOptional})
	}
	return append(list, omission{typesOf(Without(all, names...)), true}, omission{typesOf(all), true})
}

// applyTo returns a template without the omitted attributes.
func (o omission) applyTo(a Attributes, i Intent) Attributes {
	return slices.DeleteFunc(slices.Clone(a), func(a *pkcs11.Attribute) bool {
		switch i.importance(a) {
		case optional:
			return o.allOptional || slices.Contains(o.types, a.Type)
		case correctable:
			return slices.Contains(o.types, a.Type)
		}
		return false
	})
}

// fallbackTemplates returns the variants to try after first was refused, in order and without duplicates.
func (c Creation) fallbackTemplates(first templatePair) []templatePair {
	object := c.intent()
	public := c.publicIntent()

	bases := []templatePair{first}
	implied := Without(c.Implied, typesOf(first.object)...)
	if len(implied) > 0 {
		bases = append(bases, templatePair{With(public.Want, first.public...), With(first.object, implied...)})
	}

	forms := []templatePair{first}
	for _, omit := range omissions(first) {
		omitsName := slices.ContainsFunc(Only(first.object, omit.types...), IsName)
		if omitsName && c.knownToWork && !c.anyName {
			// The module has taken such objects before, so it refuses only this ID or label. After a crash, nothing would find an
			// object without them.
			continue
		}

		for _, base := range bases {
			next := templatePair{omit.applyTo(base.public, public), omit.applyTo(base.object, object)}
			if !slices.ContainsFunc(forms, next.equal) {
				forms = append(forms, next)
			}
		}
	}

	return forms[1:]
}

// negotiate makes the call with the first variant of a template that the module accepts. If there is none, the error is that of
// the original. In a self-test, an object can come with an error (findRefused), and the caller must then destroy it.
func (l *Library) negotiate(s pkcs11.SessionHandle, c Creation, template Attributes) (publicKey, object pkcs11.ObjectHandle, err error) {
	first := templatePair{c.Public, template}
	publicKey, object, err = c.do(first.public, first.object)
	if err == nil {
		return publicKey, object, nil
	}

	refusal := InCall(c.call, err)
	if !RefusesTemplate(refusal) {
		return 0, 0, refusal
	}

	for _, f := range c.fallbackTemplates(first) {
		publicKey, object, err = c.do(f.public, f.object)
		if err == nil {
			l.NoteOmitted(s, c.call, c.omitted(first, f)...)
			return publicKey, object, nil
		}
		if !RefusesTemplate(err) {
			return 0, 0, InCall(c.call, err)
		}
	}

	if l.holdsOnlyTestKeys(s) && !l.unverified {
		return c.findRefused(first, refusal)
	}
	return 0, 0, c.listRefusalCandidates(first, refusal)
}

// omitted returns the optional attributes of first that the accepted variant lacks.
func (c Creation) omitted(first, accepted templatePair) []uint {
	lacking := func(asked, got Attributes, i Intent) Attributes {
		return slices.DeleteFunc(Without(asked, typesOf(got)...), func(a *pkcs11.Attribute) bool { return i.importance(a) != optional })
	}
	return typesOf(slices.Concat(lacking(first.object, accepted.object, c.intent()), lacking(first.public, accepted.public, c.publicIntent())))
}

// refusalCandidates returns the attributes that may be why all variants were refused: those that are essential for Keyferry, but
// without which PKCS#11 would still create an object.
func (c Creation) refusalCandidates(template Attributes) Attributes {
	i := c.intent()
	return slices.DeleteFunc(slices.Clone(template), func(a *pkcs11.Attribute) bool {
		if a.Type == pkcs11.CKA_TOKEN && !isTrue(a.Value) {
			return true // some tokens have no session objects, which the callers expect
		}
		n := i.need(a)
		return n.importance != essential || !(n.protects || ruleFor(a.Type).readBack)
	})
}

// findRefused leaves out essential attributes until the call succeeds, to tell which one the module refuses. The object that it returns
// with the error is not protected, so this is only for the keys of a self-test.
func (c Creation) findRefused(first templatePair, refusal error) (publicKey, object pkcs11.ObjectHandle, err error) {
	i := c.intent()
	omit := omission{typesOf(Without(slices.Concat(first.object, first.public), pkcs11.CKA_ID, pkcs11.CKA_LABEL)), true}
	least := templatePair{omit.applyTo(first.public, c.publicIntent()), omit.applyTo(first.object, i)}

	// Leave out each candidate alone, then more and more of them together. Keyferry cannot do without any, so it is enough to name one.
	candidates := c.refusalCandidates(first.object)
	var trials []Attributes
	for _, a := range candidates {
		trials = append(trials, Attributes{a})
	}
	for n := 2; n <= len(candidates); n++ {
		trials = append(trials, candidates[:n])
	}

	blame := func(a *pkcs11.Attribute) error {
		return attributeError{refusal, "The module refuses " + AttributeName(a.Type) + " there. " + i.reason(a)}
	}

	var changeAnswer Attributes
	for _, leftOut := range trials {
		for _, f := range []templatePair{first, least, {least.public, With(c.Implied, least.object...)}} {
			publicKey, object, err = c.do(f.public, Without(f.object, typesOf(leftOut)...))
			if err == nil {
				return publicKey, object, blame(leftOut[len(leftOut)-1])
			}
			if !RefusesTemplate(err) {
				return 0, 0, refusal
			}
			if len(leftOut) == 1 && f.equal(first) && !Returned(err, ReturnValue(refusal), pkcs11.CKR_TEMPLATE_INCOMPLETE) {
				changeAnswer = append(changeAnswer, leftOut[0])
			}
		}
	}

	// The package key's CKA_UNWRAP_TEMPLATE can demand the very attribute that the module refuses. The call then fails without it
	// too, but with another return value.
	if len(changeAnswer) == 1 {
		return 0, 0, blame(changeAnswer[0])
	}
	return 0, 0, c.listRefusalCandidates(first, refusal)
}

// listRefusalCandidates adds to a refusal the names of the attributes that may have caused it, if the object is a private or
// secret key and the return value is about an attribute.
func (c Creation) listRefusalCandidates(first templatePair, refusal error) error {
	var names []string
	for _, a := range c.refusalCandidates(first.object) {
		names = append(names, AttributeName(a.Type))
	}

	if c.Class() != pkcs11.CKO_PRIVATE_KEY && c.Class() != pkcs11.CKO_SECRET_KEY {
		return refusal
	}
	if len(names) == 0 || !Returned(refusal, pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, pkcs11.CKR_ATTRIBUTE_READ_ONLY) {
		return refusal
	}
	return attributeError{refusal, "The module refuses an attribute that Keyferry cannot leave out, such as " + strings.Join(names, ", ") +
		`. The self-test of "keyferry slots test" tells which`}
}

// An attributeError is the refusal of a template, with what is known about its cause.
type attributeError struct {
	error
	attribute string // becomes hsm.Error.Attribute
}

func (e attributeError) Unwrap() error { return e.error }

// MarkTestSession records that a session will hold only the keys of a self-test, for which findRefused may be used.
func (l *Library) MarkTestSession(s pkcs11.SessionHandle) { l.testSessions.Store(s, true) }

func (l *Library) holdsOnlyTestKeys(s pkcs11.SessionHandle) bool {
	_, marked := l.testSessions.Load(s)
	return marked
}
