// This file has the parts of "keyferry keys import" for a key that another system has wrapped.

package keycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/keyfile"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/spf13/cobra"
)

// wrappedFlags say that the file is a wrapped key, and identify that key.
type wrappedFlags struct {
	publicKey  string
	checkValue string
	hash       string
}

func (w *wrappedFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&w.publicKey, "public-key", "", "for a wrapped private key: `file` with its public key or certificate")
	c.Flags().StringVar(&w.checkValue, "check-value", "", "for a wrapped AES key: its check `value` in hexadecimal, or Vault's ciphertext of 16 zero bytes")
	c.Flags().StringVar(&w.hash, "hash", "", "`hash` of a wrapped key: "+keywrap.HashNames+"; by default any that the HSM has")
}

func (w *wrappedFlags) given() bool { return *w != wrappedFlags{} }

// check refuses flags that do not go together.
func (w *wrappedFlags) check(c *cobra.Command) error {
	_, err := keywrap.ParseHash(w.hash)
	switch {
	case err != nil:
		return base.UsageError("%v", err)
	case (w.publicKey == "") == (w.checkValue == ""):
		return base.UsageError("a wrapped key needs either --public-key, for a private key, or --check-value, for an AES key")
	case c.Flags().Changed("key"):
		return base.UsageError("a wrapped file has only one key: leave out --key")
	}
	return nil
}

// read returns the request for a wrapped file, and the public key and certificates of a private key. Both files are parsed here, so that
// a key file in the place of either never reaches the daemon.
func (w *wrappedFlags) read(path string) (wrapped keywrap.WrappedKey, key *keyfile.Key, err error) {
	wrapped.Hash = w.hash
	wrapped.CheckValue = w.checkValue
	file, err := files.Read(path, keywrap.MaxFile, "a wrapped key")
	if err != nil {
		return wrapped, nil, err
	}
	if wrapped.Wrapped, err = keywrap.Decode(file); err != nil {
		return wrapped, nil, fmt.Errorf("%s: %w", path, err)
	}

	if w.checkValue != "" {
		_, err := keywrap.ParseCheckValue(w.checkValue)
		return wrapped, &keyfile.Key{}, err
	}

	if key, err = readPublic(w.publicKey); err != nil {
		return wrapped, nil, err
	}
	wrapped.Public = key.Public.DER()
	return wrapped, key, nil
}

// readPublic reads a public key or a chain, as if it were a key file without the private key.
func readPublic(path string) (*keyfile.Key, error) {
	file, err := files.Read(path, keywrap.MaxFile, "a public key or a certificate")
	if err != nil {
		return nil, err
	}
	public, err := keywrap.ParsePublic(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	key := &keyfile.Key{}
	if key.Public, err = pubkey.Parse(public.DER); err != nil {
		return nil, fmt.Errorf("%s: its public key cannot be used: %w", path, err)
	}

	for _, c := range public.Certificates {
		switch {
		case public.Certifies(c):
			key.Own = append(key.Own, c)
		case slices.ContainsFunc(public.Certificates, func(below *certs.Certificate) bool { return below != c && below.Issuer.Equal(c.Subject) }):
			key.Issuers = append(key.Issuers, c)
		default:
			key.Others = append(key.Others, c)
		}
	}
	slices.SortStableFunc(key.Own, func(a, b *certs.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	return key, nil
}

// sendWrapped returns the sender for a wrapped key, which notes its success in imported.
func sendWrapped(a *base.App, wrapped keywrap.WrappedKey, imported *bool) keySender {
	return func(ctx context.Context, slot string, n issuing.NewKey) (issuing.Created, error) {
		made, err := api.ImportWrappedKey.Call(ctx, a.Client(), api.ImportWrappedKeyRequest{SlotRef: api.SlotRef{Slot: slot}, NewKey: n, WrappedKey: wrapped})
		*imported = err == nil
		return made, err
	}
}

// finish lets the node open a wrapped file that was not imported because the slot has its key, since the import key may have to end.
// It returns the result of the command, which has been outcome so far.
func (f importFile) finish(ctx context.Context, a *base.App, slot string, outcome error) error {
	refusal, _ := errors.AsType[*api.Error](outcome)
	present := outcome == nil || (refusal != nil && refusal.Reason == acts.KeyImported) // at a terminal, only a dry run has reached the node
	if f.imported == nil || *f.imported || !present {
		return outcome
	}

	if a.Review.DryRun {
		keys, _ := api.ListImportKeys.Call(ctx, a.Client(), api.SlotRef{Slot: slot}) // a closed slot destroys none
		if len(keys) > 0 && keys[0].SingleUse {
			a.Note("Without --dry-run, an import key that opens this file would be destroyed, because the key is in a key domain.")
		}
		return outcome
	}

	checked, err := api.CheckWrappedKey.Call(ctx, a.Client(), api.CheckWrappedKeyRequest{SlotRef: api.SlotRef{Slot: slot}, WrappedKey: f.wrapped})
	if err != nil {
		return errors.Join(outcome, fmt.Errorf("the slot has the key, but an import key may still open its file: %w", err))
	}
	if checked.ImportKeyEnded {
		a.Note(keywrap.EndedWords)
	}
	return outcome
}

// suggestWrapped adds the missing flags to the error about a key file, if that may be a wrapped key.
func suggestWrapped(path string, err error) error {
	if files.IsStream(path) || files.IsStdin(path) { // it cannot be read again
		return err
	}

	file, _ := files.Read(path, keywrap.MaxFile, "a wrapped key")
	defer clear(file)
	if wrapped, other := keywrap.Decode(file); other != nil || len(wrapped)%8 != 0 {
		return err
	}
	return fmt.Errorf("%w\nIf another system has wrapped this key, add --public-key, or --check-value for an AES key", err)
}
