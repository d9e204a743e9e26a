// This file decides what the certificate of a key is for, if its author has not said so. A key without a stated purpose has the strictest
// one that its slot allows. That is a safe guess for restricting the key, but not for granting it the powers of a CA or a responder.

package issuing

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// statedUse returns the use that fits the purpose which a person has given the key, or "" if nobody has.
func (h tokenKey) statedUse() (string, error) {
	fingerprint := keyforms.Fingerprint(h.key)
	stated, _, err := h.node.records(h.slot, fingerprint, model.KeptPurpose)
	if err != nil || len(stated) == 0 {
		return "", err
	}

	uses := map[string]string{model.UseCA: ForCA, model.UseOCSP: ForOCSP, model.UseOther: ForTLS}
	return uses[h.node.h.State().KeyKind(h.slot, fingerprint)], nil
}

// firstUse returns the use of the key's first certificate, or "" if that depends on the order.
func (h tokenKey) firstUse() (string, error) {
	stated, err := h.statedUse()
	if stated != "" || err != nil {
		return stated, err
	}

	s := h.node.h.State()
	if s.KeyKind(h.slot, keyforms.Fingerprint(h.key)) == model.UseOther && !s.Slots[h.slot].Settings.Allows(model.UseNewCA) {
		return ForTLS, nil
	}
	return "", nil
}

// withDefaults returns spec with the use of the key's next certificate or request and, for a first one, with its subject.
// self says that the key signs the certificate itself.
func (h tokenKey) withDefaults(spec CertificateSpec, self bool) (CertificateSpec, error) {
	if before := h.model(); len(before.chain) > 0 {
		return spec, checkKeptUse(spec, before.chain[0])
	}

	proposed := h.next()
	if spec.Use == "" {
		var err error
		if spec.Use, err = h.defaultUse(spec, proposed, self); err != nil {
			return spec, err
		}
	}

	if spec.Use == ForTLS && proposed.Name == h.proposedName() { // a server is named after its first host
		proposed.Name = ""
	}

	// A certificate needs a name, so an empty one stands for the default.
	spec.Remove = slices.DeleteFunc(slices.Clone(spec.Remove), func(field string) bool { return field == "common_name" })
	for at, p := range spec.nameParts() {
		if *p.text == "" && !slices.Contains(spec.Remove, p.field) {
			*p.text = *proposed.nameParts()[at].text
		}
	}
	return spec, nil
}

// defaultUse returns the use of a first certificate whose order names none.
func (h tokenKey) defaultUse(spec, proposed CertificateSpec, self bool) (string, error) {
	use, err := h.firstUse()
	if err != nil {
		return "", err
	}

	namedLikeHost := certs.Name{}.With(certs.CommonName, cmp.Or(spec.Name, proposed.Name)).Host() != ""

	switch hosts := len(spec.Hosts) > 0; {
	case hosts && use != "" && use != ForTLS:
		return "", needsUse("the key is " + purposeNames[h.purpose()] + ", but alternative names are for TLS")
	case hosts:
		return ForTLS, nil
	case use != "":
		return use, nil
	case namedLikeHost: // probably a server, whose author has left out the alternative names
	case self, h.inSlotForCAs(): // nobody trusts a root until a person installs it
		return ForCA, nil
	}
	return "", needsUse("nobody has said what the key " + h.key.Name() + " is for")
}

// inSlotForCAs reports whether the key is a CA key in a slot that a person has reserved for CAs.
func (h tokenKey) inSlotForCAs() bool {
	settings := h.node.h.State().Slots[h.slot].Settings
	return h.purpose() == model.UseCA && settings.Allows(model.UseNewCA) && !settings.Allows(model.UseNewOther)
}

// checkKeptUse refuses to keep the use of the certificate before, if the order adds host names to one that is not for TLS.
func checkKeptUse(spec CertificateSpec, before *certs.Certificate) error {
	if spec.Use != "" || len(spec.Hosts) == 0 || useOf(before) == ForTLS || slices.Equal(spec.Hosts, certs.Hosts.Get(before.Extensions)) {
		return nil
	}
	return needsUse("alternative names are for TLS, but the purpose of the current certificate is " + useOf(before))
}

// checkSubordinate refuses to let a CA certify as a CA what was only self-signed, unless the order says so. Many programs sign their own
// certificates as roots.
func (d *draft) checkSubordinate(spec CertificateSpec, before tokenKey) error {
	if d.self || spec.Use != "" || !d.cert.IsCA() || len(before.chain) == 0 || !before.chain[0].SelfSigned() {
		return nil
	}
	return needsUse("the current certificate is self-signed, and under another CA the key could certify others in that CA's name")
}

// needsUse returns the refusal that asks for the purpose of a certificate.
func needsUse(why string) error {
	return fieldError{"use", invalid("%s: choose what the certificate is for (--purpose ca, tls, ocsp or code-signing)", why)}
}
