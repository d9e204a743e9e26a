// This file rehearses an import, to show that a token could take a key without leaving it there. The key, its public key object
// and a test certificate are stored as in a real import, but under a temporary ID and label. They are then found in a second
// session, used in a third, and removed.

package transfer

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// Rehearse imports a key under temporary names, uses it as a program would, and removes it.
func Rehearse(w *tokens.Worker, tr *Transfer, k hsm.Incoming, challenge []byte) error {
	k, err := underTemporaryNames(k, w.Lib.RehearsalID(tr.Session))
	if err != nil {
		return err
	}

	_, made, err := importOne(w, tr, k, challenge)
	if err != nil {
		return err
	}

	err = useByName(w, tr.Serial, k)
	left := w.WithWriteLock(func() error { return w.Lib.RemoveAll(tr.Session, made) })
	if err == nil && left != nil {
		return &hsm.Error{Code: hsm.Device, Detail: p11.LeftBehind(left)}
	}
	return p11.NotRemoved(err, left)
}

// underTemporaryNames returns the key with a temporary ID and label that are at least as long as its own, and without the rules
// that would keep it from being destroyed or make it public. Its certificates are replaced by a test certificate of about the same
// size, because a module may store each certificate only once.
func underTemporaryNames(k hsm.Incoming, id []byte) (hsm.Incoming, error) {
	pad := func(name string, n int) string { return name + strings.Repeat("-", max(0, n-len(name))) }
	size := sizesOf(k)
	k.ID, k.Label = []byte(pad(string(id), size.id)), pad(hsm.Temporary, size.label)
	k.PublicStored.ID = k.ID
	k.PublicStored.Label = k.Label
	k.Rules &^= hsm.NotDestroyable | hsm.NotPrivate
	k.PublicStored.Rules &^= hsm.NotDestroyable
	if len(k.Certificates) == 0 {
		return k, nil
	}
	der, err := p11.TestCertificate(k.Public, size.certificate)
	k.Certificates = []hsm.Certificate{{ID: k.ID, Label: k.Label, DER: der}}
	return k, err
}

// sizes are the greatest lengths of the IDs, labels and certificates that come with a key.
type sizes struct{ id, label, certificate int }

func sizesOf(k hsm.Incoming) sizes {
	s := sizes{id: max(len(k.ID), len(k.PublicStored.ID)), label: max(len(k.Label), len(k.PublicStored.Label))}
	for _, c := range k.Certificates {
		s = sizes{max(s.id, len(c.ID)), max(s.label, len(c.Label)), max(s.certificate, len(c.DER))}
	}
	return s
}

// rehearsalCovers reports whether a module that has taken key a would also take key b: both have the same type and attributes, and
// nothing of b is longer.
func rehearsalCovers(a, b hsm.Incoming) bool {
	shape := func(k hsm.Incoming) string {
		return fmt.Sprintln(k.Class, k.Kind(), k.Params, k.Usage, k.Rules, k.Mechanisms, k.Domain, k.PublicObject, k.PublicUsage, k.PublicStored.Rules,
			len(k.Subject) > 0, k.Start.IsZero(), k.End.IsZero())
	}
	x := sizesOf(a)
	y := sizesOf(b)
	return x.id >= y.id && x.label >= y.label && x.certificate >= y.certificate && shape(a) == shape(b)
}

// FindByName lists the objects with an ID, in a session of its own, as a listing of the token would show them.
func FindByName(w *tokens.Worker, serial string, id []byte) (found hsm.Objects, err error) {
	found, err = w.ListSome(serial, [][]byte{id}, nil)
	if err == nil && len(found.Keys) != 1 {
		err = &hsm.Error{Code: hsm.Unsupported, Call: "C_FindObjects",
			Detail: "a new session does not find the new key by its CKA_ID (C_FindObjects), or cannot read it"}
	}
	return found, err
}

// useByName finds the objects of a key in one session, and signs in another, as the daemon does.
func useByName(w *tokens.Worker, serial string, want hsm.Incoming) error {
	var k hsm.Key
	err := w.Lib.RetryPartialRead(func() error {
		found, err := FindByName(w, serial, want.ID)
		if err != nil {
			return err
		}
		k = found.Keys[0]
		return CompareListed(found, want)
	})
	if err != nil {
		return err
	}

	canSign := k.Class == hsm.PrivateKey && want.Usage&hsm.UseSign != 0 && mayProve(want.Key)
	if !canSign {
		return nil
	}
	return w.WithSession(serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) error {
		_, err := w.Prove(s, pkcs11.ObjectHandle(k.Ref.Handle), want.Key, p11.Challenge())
		return err
	})
}

// CompareListed returns an error that names what the listed key lacks, compared with want.
func CompareListed(found hsm.Objects, want hsm.Incoming) error {
	var lacks string
	switch k := found.Keys[0]; {
	case k.Label != want.Label:
		lacks = "label (CKA_LABEL)"
	case want.Extractable && !k.Extractable:
		lacks = "CKA_EXTRACTABLE"
	case want.Usage&^k.Usage&hsm.UseSign != 0:
		lacks = "CKA_SIGN"
	case want.PublicObject && !(k.PublicObject && bytes.Equal(k.Public, want.Public)):
		lacks = "public key"
	case !slices.EqualFunc(found.Certificates, want.Certificates, func(a, b hsm.Certificate) bool { return bytes.Equal(a.DER, b.DER) }):
		lacks = "certificate"
	default:
		return nil
	}

	return &hsm.Error{Code: hsm.Unsupported, Call: "C_GetAttributeValue", Detail: "in a new session, C_GetAttributeValue shows the new key without its " + lacks}
}
