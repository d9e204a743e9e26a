package hsm

import (
	"context"
	"crypto"
)

// This file moves keys to and from other systems, in the format of CKM_RSA_AES_KEY_WRAP: a fresh AES key under RSA-OAEP, followed by the key
// under RFC 5649. The AES key never leaves the module in plaintext, so only the module's own hashes are available.

// The operations for keys of other systems.
const (
	OpWrapFor      = "wrap-for" // WrappedArgs -> WrappedReply, as all of these
	OpExportHashes = "export-hashes"
	OpImportHashes = "import-hashes"
	OpOpenWrapped  = "open-wrapped"
)

// GCMCheckSize is the size of a check value that is a block of zeros under AES-GCM: a nonce of 12 bytes, the ciphertext and a tag of
// 16 bytes. The transit engines of Vault and OpenBao can give no other. All other check values have at most 16 bytes.
const GCMCheckSize = 12 + 16 + 16

// WrappedArgs are the arguments of the operations for keys of other systems.
type WrappedArgs struct {
	Serial     string
	Domain     string
	Key        Key    // the key to export, or the import key
	Recipient  []byte // SubjectPublicKeyInfo
	Hash       crypto.Hash
	File       []byte
	CheckValue []byte // of an AES key in File
}

// WrappedReply is the result of the operations for keys of other systems.
type WrappedReply struct {
	File       []byte
	CheckValue []byte
	Hashes     []crypto.Hash
	Session    uint64
	Incoming   Incoming // the blob, and what identifies an AES key
}

// WrapFor wraps a key for the RSA public key of another system, a SubjectPublicKeyInfo. The caller decides whether the key may leave. The
// token proves that it has wrapped this very key. For an AES key, checkValue is its CKA_CHECK_VALUE, if the token can compute that.
//
// The error is Unsupported, with advice, if the module lacks the hash.
func (t *Token) WrapFor(ctx context.Context, key Key, recipient []byte, hash crypto.Hash) (file, checkValue []byte, err error) {
	r, err := once[WrappedReply](ctx, t.module, OpWrapFor, WrappedArgs{Serial: t.Serial, Key: key, Recipient: recipient, Hash: hash}, makeDeadline)
	return r.File, r.CheckValue, err
}

// ExportHashes returns the hashes that WrapFor can use, the preferred one first. It tests them with temporary keys.
func (t *Token) ExportHashes(ctx context.Context) ([]crypto.Hash, error) {
	r, err := once[WrappedReply](ctx, t.module, OpExportHashes, WrappedArgs{Serial: t.Serial}, makeDeadline)
	return r.Hashes, err
}

// ImportHashes returns the hashes with which an import key opens files, the preferred one first. It tests them with temporary keys.
func (t *Token) ImportHashes(ctx context.Context, importKey Key) ([]crypto.Hash, error) {
	r, err := once[WrappedReply](ctx, t.module, OpImportHashes, WrappedArgs{Serial: t.Serial, Key: importKey}, batchDeadline)
	return r.Hashes, err
}

// OpenWrapped unwraps the AES key at the start of a file with an import key: an RSA key that may unwrap. It returns the rest of the file
// as an Incoming, which the caller describes and passes to Import.Verify or Import.Unwrap. Close the result.
//
// A module with only CKM_RSA_AES_KEY_WRAP opens both parts in one call. Then Incoming.Head is set, and BadWrapped from those methods can
// also mean that the file is for another import key or hash.
//
// checkValue is nil for a private key. For an AES key, it is compared in the worker, and Incoming gets the key's type, size and Check.
//
// The error is BadCiphertext if the file is for another import key or hash, BadWrapped if the rest of it does not open, and NotProved if
// the check value differs. BadCiphertext never has details, because those of RSA-OAEP would help to decrypt other files.
func (t *Token) OpenWrapped(ctx context.Context, importKey Key, hash crypto.Hash, file, checkValue []byte) (*Import, Incoming, error) {
	l, err := t.module.enterJob(ctx)
	if err != nil {
		return nil, Incoming{}, err
	}

	args := WrappedArgs{Serial: t.Serial, Domain: t.domain, Key: importKey, Hash: hash, File: file, CheckValue: checkValue}
	r, err := call[WrappedReply](ctx, l, OpOpenWrapped, args, batchDeadline)
	if err != nil {
		l.leave()
		return nil, Incoming{}, err
	}
	return &Import{lease: l, session: r.Session}, r.Incoming, nil
}
