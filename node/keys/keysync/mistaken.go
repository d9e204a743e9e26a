package keysync

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/syncpkg"
)

// wrongFileTypes lists, by prefix, the types of file that users upload instead of a package.
var wrongFileTypes = []struct{ begin, what string }{
	{"keyferry-sync-package/1\r", "a package whose line ends were changed by a mail program or an editor: transfer it without conversion"},
	{"eyJ", "a signed statement, such as a receipt"},
	{"-----BEGIN CERTIFICATE REQUEST", "a request for a certificate"},
	{"-----BEGIN NEW CERTIFICATE REQUEST", "a request for a certificate"},
	{"-----BEGIN CERTIFICATE", "a certificate"},
	{"-----BEGIN PUBLIC KEY", "a public key"},
	{"-----BEGIN PGP", "encrypted or signed with OpenPGP: decrypt it first"},
	{"-----BEGIN", "a PEM file, perhaps with a private key in it"},
	{"0\x82", "in DER, such as a certificate or a PKCS#12 file"},
	{"PK\x03\x04", "a ZIP archive: unpack it first"},
	{"\x1f\x8b", "compressed with gzip: unpack it first"},
	{"\xfd7zXZ", "compressed with xz: unpack it first"},
	{"\x28\xb5\x2f\xfd", "compressed with zstd: unpack it first"},
	{"%PDF", "a PDF document"},
	{"\x89PNG", "a picture"},
	{"<!doctype html", "a web page, perhaps a login page that was saved instead of the package"},
	{"<html", "a web page, perhaps a login page that was saved instead of the package"},
	{"{", "a text in JSON, such as an exported audit log"},
}

// sniffLen is the number of leading bytes that identify the type of a file.
const sniffLen = 64

// explainWrongFile refines a package verification error with the type of the file, if its first bytes identify it. It reveals nothing of the
// content. Other errors are returned unchanged.
func explainWrongFile(first []byte, err error) error {
	if _, verdict := errors.AsType[syncpkg.Kind](err); !verdict {
		return err
	}
	first = bytes.ToLower(files.Decode(first))
	for _, m := range wrongFileTypes {
		if bytes.HasPrefix(first, bytes.ToLower([]byte(m.begin))) {
			return &syncpkg.Error{Kind: syncpkg.ErrMalformed, Err: fmt.Errorf("the file is %s", m.what)}
		}
	}
	return err
}
