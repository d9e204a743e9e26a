package signing

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/retry"
)

// The first listing of a token can be slow, as on a network HSM. Until it has ended, requests find a key pair by searching for its ID.

// useEarly calls use with the objects of a key pair while the token is not listed yet, and reports whether that has decided the request.
// The search finds all objects of an RSA key, and the sealing key. Keyferry's other keys are on P-521, and only a listing would show
// that such a key is a copy of one.
func (f *keyCache) useEarly(ctx context.Context, token *hsm.Token, held model.Held, use func(*hsm.Token, []*key) error) (bool, error) {
	id, err := hex.DecodeString(held.ID)
	if err != nil || len(id) == 0 || held.Class != string(hsm.PrivateKey) {
		return false, nil
	}

	find, _ := f.early.LoadOrStore(held.Fingerprint, sync.OnceValue(func() []*key {
		found, err := token.Find(context.WithoutCancel(ctx), id, []byte(identity.SealID))
		if err != nil && !errors.Is(err, hsm.Unsupported) { // the next request tries again
			f.early.Delete(held.Fingerprint)
		}
		return newListing(found.Keys).keys()[held.Fingerprint]
	}))

	objects := find.(func() []*key)()
	if len(objects) == 0 || objects[0].Curve == "P-521" {
		return false, nil
	}

	err = use(token, objects)
	if errors.Is(err, hsm.Stale) {
		f.early.Delete(held.Fingerprint)
	}
	refusal, refused := errors.AsType[*Error](err)
	return err == nil || (refused && refusal.Code != "key_unusable"), err // after other errors, the listing may have a better object
}

// listingPatience is how long a request waits for a first listing. Another node may have one.
const listingPatience = 2 * time.Second

// errUnread means that the first listing of a token is still running.
var errUnread = errors.New("try again in a moment")

// awaitListing has the token listed. If that does not end in time, it returns why the last attempt has failed, or errUnread.
func (f *keyCache) awaitListing(ctx context.Context, token *hsm.Token) error {
	if f.listing.TryLock() { // each waiting call takes a session
		go func() {
			defer f.listing.Unlock()
			_, err := token.Objects(context.WithoutCancel(ctx), 0, false)
			f.failure.Store(&err)
		}()
	}

	for end := time.Now().Add(listingPatience); token.Unread(); {
		if time.Now().After(end) || retry.Sleep(ctx, 20*time.Millisecond) != nil {
			if failed := f.failure.Load(); failed != nil && *failed != nil {
				return fmt.Errorf("the last attempt has failed: %w", *failed)
			}
			return errUnread
		}
	}

	return nil
}
