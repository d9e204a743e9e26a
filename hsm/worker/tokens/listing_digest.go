// This file reads a token directly, without the worker's cached listing. Some modules cache objects, and hide what other programs
// change. The daemon detects that by comparing the digests that two worker processes compute for the same token.

package tokens

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// comparedAttributes lists the attributes that distinguish objects, and that every process reads alike. CKA_VALUE is read only from certificates
// and public data objects.
var comparedAttributes = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_MODULUS, pkcs11.CKA_EC_POINT, pkcs11.CKA_VALUE}

// Contents returns the concatenated SHA-256 digests of the objects that this process sees on a token, with or without a login.
func (w *Worker) Contents(a hsm.PublicArgs) (reply hsm.BytesReply, err error) {
	view, err := w.readToken(a)
	if err != nil {
		return reply, err
	}

	for _, o := range view {
		if o.Incomplete || o.Values == nil || p11.IsTemporaryID(o.Values[pkcs11.CKA_ID]) {
			continue
		}
		sum := sha256.New()
		fmt.Fprintf(sum, "%d", o.Class)
		for _, attribute := range comparedAttributes {
			fmt.Fprintf(sum, ",%x", o.Values[attribute])
		}
		reply.Bytes = sum.Sum(reply.Bytes)
	}

	return reply, nil
}

// readToken reads all objects that this process sees on a token, with or without a login, except for its own temporary objects and
// certificates in files. It also searches for each of the classes, in case the search for all objects leaves some out.
func (w *Worker) readToken(a hsm.PublicArgs, classes ...uint) (p11.ObjectMap, error) {
	token, err := w.findToken(a.Serial, a.Label)
	if err != nil {
		return nil, err
	}

	name := "token " + a.Serial
	s, err := w.newSession(token.SlotID)
	if err != nil {
		return nil, p11.Failure(name, err)
	}
	defer w.CloseSession(s)

	var handles []pkcs11.ObjectHandle
	if err := w.WithReadLock(func() error { handles, err = w.SearchAll(s); return err }); err != nil {
		return nil, p11.Failure(name, err)
	}

	byClass, err := w.searchClasses(s, classes)
	if err != nil {
		return nil, p11.Failure(name, err)
	}
	handles = append(handles, setOf(handles).notContained(byClass.handles)...)

	t := w.openTokenInSlot(token.SlotID)
	read := make([]p11.Object, len(handles))
	var known p11.ObjectMap
	if t != nil && t.large.Load() {
		known = t.knownObjects()
	}

	w.readEach(t, s, len(handles), func(s pkcs11.SessionHandle, i int) bool {
		o := w.readAgain(s, handles[i], known[handles[i]])
		o.Temporary = w.Lib.IsLiveTemporary(o.Values) || p11.InFile(handles[i]) // no other process sees those
		read[i] = o
		return !o.Gone && !o.ReadFailed
	})

	view := make(p11.ObjectMap, len(handles))
	for i, o := range read {
		if !o.Temporary {
			view[handles[i]] = o
		}
	}
	return view, nil
}

// Database returns the path of the database that tpm2-pkcs11 has open, if any. The module looks for it in several folders, so only
// the open files of this process show which one it uses.
func (w *Worker) Database(hsm.Empty) (hsm.BytesReply, error) {
	open, _ := filepath.Glob("/proc/self/fd/*") // the pattern is valid
	for _, descriptor := range open {
		if path, err := os.Readlink(descriptor); err == nil && filepath.Base(path) == "tpm2_pkcs11.sqlite3" {
			return hsm.BytesReply{Bytes: []byte(path)}, nil
		}
	}
	return hsm.BytesReply{}, nil
}
