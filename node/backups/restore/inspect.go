// This file lets other packages look into a backup with its recovery code, without an HSM.

package restore

import (
	"encoding/json"
	"io"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/slots"
)

// Inspect verifies a backup, and returns its state and the description of its node. All codes in the result are cleared.
func Inspect(from *backup.File, code *backup.Code) (*Contents, error) {
	typed := code.Text()
	defer clear(typed)
	c, err := unlock(from, typed)
	c.clear()
	return c, err
}

// KeysIn verifies a backup, and lists its keys. With an error, it returns those that it has read.
func KeysIn(from *backup.File, code *backup.Code) (keys []model.FoundKey, err error) {
	b, err := keysOf(from, code, nil)
	for _, p := range b.packages {
		for _, k := range p.Content.Keys {
			keys = append(keys, model.FoundKey{Slot: p.Head.Header.Slot, Fingerprint: k.Fingerprint(), Label: hsm.Shown(keyforms.Label(k)), Uploaded: true})
		}
	}
	return keys, err
}

// WithTokens verifies a backup, and calls use with the tokens of its node. It clears their codes afterwards.
func WithTokens(from *backup.File, code *backup.Code, use func([]slots.Secret) error) error {
	var secrets backups.Secrets
	defer secrets.Clear()
	if err := readPart(from, backup.KindNode, code, func(r io.Reader) error { return json.NewDecoder(r).Decode(&secrets) }); err != nil {
		return err
	}
	return use(secrets.Slots)
}
