package node

import (
	"crypto/subtle"
	"errors"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
)

// startCodes are the one-time codes of the first start.
type startCodes struct {
	store *store.Store
	mu    sync.Mutex // they are tried one at a time
}

const (
	firstCodeLife  = 24 * time.Hour
	firstCodeTries = 5
)

// A firstCode holds the hash of the one-time code of a new node, or of the first administrator. The code has 100 random bits.
type firstCode struct {
	Hash    string
	Expires time.Time
	Tries   int
}

// create returns a new one-time code and stores its hash.
func (c *startCodes) create(key string) (string, error) {
	code, hash := model.NewJoinCode()
	return code, c.store.Put(store.Start, key, firstCode{Hash: hash, Expires: time.Now().Add(firstCodeLife)})
}

// ErrFirstCode says that the one-time code was not accepted.
var ErrFirstCode = errors.New("the setup code is wrong, was already used, has expired, or was mistyped too often: " +
	`run "keyferry setup-code" on the node for another one`)

// check counts an attempt and compares the code. Calls are serialized, so that concurrent attempts all count.
func (c *startCodes) check(key, typed string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	known, err := store.Get[firstCode](c.store, store.Start, key)
	if err != nil || known.Tries >= firstCodeTries || time.Now().After(known.Expires) {
		return ErrFirstCode
	}

	known.Tries++
	if err := c.store.Put(store.Start, key, known); err != nil {
		return err
	}

	hash, err := model.HashCode(typed)
	if err != nil || subtle.ConstantTimeCompare([]byte(hash), []byte(known.Hash)) != 1 {
		return ErrFirstCode
	}
	return nil
}
