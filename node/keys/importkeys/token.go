package importkeys

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// This file finds and destroys the objects of import keys on a token.

// idPrefix begins the ID of an import key. Its expiry and a random text follow.
const idPrefix = "keyferry:import/"

// longExpired stands for an expiry that Keyferry cannot have chosen.
var longExpired = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// expiryOf returns the expiry in the ID of an import key. ok is false for other IDs.
func expiryOf(id []byte) (expires time.Time, ok bool) {
	rest, ok := strings.CutPrefix(string(id), idPrefix)
	if !ok {
		return time.Time{}, false
	}

	digits, _, _ := strings.Cut(rest, "-")
	seconds, err := strconv.ParseInt(digits, 10, 64)
	expires = time.Unix(seconds, 0).UTC()
	if model.CheckTime("the expiry", expires) != nil { // the cluster would refuse the whole report
		expires = longExpired
	}
	return expires, err == nil
}

// listedAs returns an import key as the cluster knows it.
func listedAs(key hsm.Key) model.ListedImportKey {
	listed := model.ListedImportKey{ID: fmt.Sprintf("%x", sha256.Sum256(key.ID))}
	listed.Expires, _ = expiryOf(key.ID)
	if len(key.Public) > 0 {
		listed.Fingerprint = keywrap.Fingerprint(key.Public)
	}
	return listed
}

// keysIn returns the import keys among the objects of a token. The one that lasts longest is first.
func keysIn(o hsm.Objects) (keys []hsm.Key) {
	for _, key := range o.Keys {
		if _, ok := expiryOf(key.ID); ok {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, func(a, b hsm.Key) int { return slices.Compare(b.ID, a.ID) })
	return keys
}

// listingOf returns the import keys among the objects of a token, as many as a report takes.
func listingOf(o hsm.Objects) (listing []model.ListedImportKey) {
	keys := keysIn(o)
	for _, key := range keys[:min(len(keys), model.MaxListedImportKeys)] {
		listing = append(listing, listedAs(key))
	}
	return listing
}

// valid returns the import keys of a token that have neither expired nor ended.
func (k *Keeper) valid(ctx context.Context, slot string, token *hsm.Token) ([]hsm.Key, error) {
	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return nil, fmt.Errorf("listing the import keys: %w", err)
	}

	return slices.DeleteFunc(keysIn(o), func(key hsm.Key) bool {
		usable := key.Type == pubkey.RSA && len(key.Public) > 0 && !key.Extractable
		return !usable || k.isOver(slot, listedAs(key))
	}), nil
}

func anyID([]byte) bool { return true }

// destroy destroys the import keys whose IDs are chosen, also those with only one half. The public halves go first: only a private half
// is listed, and so reminds the node of what a crash has left.
func destroy(ctx context.Context, token *hsm.Token, chosen func(id []byte) bool) error {
	destroyHalf := func(id []byte, ref hsm.Ref) error {
		if _, ok := expiryOf(id); !ok || !chosen(id) {
			return nil
		}
		if err := token.Destroy(ctx, ref); err != nil && !errors.Is(err, hsm.NoKey) { // a node with the same token may be first
			return fmt.Errorf("destroying an import key: %w", err)
		}
		return nil
	}
	destroyPublic := func() error {
		public, err := token.Public(ctx)
		if err != nil {
			return fmt.Errorf("listing the public halves of import keys: %w", err)
		}
		for _, k := range public.Keys {
			if err := destroyHalf(k.ID, k.Ref); err != nil {
				return err
			}
		}
		return nil
	}

	publicErr := destroyPublic() // a failure must not keep the private halves

	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return fmt.Errorf("listing the import keys: %w", err)
	}
	for _, k := range o.Keys {
		if err := destroyHalf(k.ID, k.Ref); err != nil {
			return err
		}
	}

	if publicErr != nil { // some modules destroy a public half only with the private one
		return destroyPublic()
	}
	return nil
}
