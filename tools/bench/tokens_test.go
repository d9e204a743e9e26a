package bench

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/slots"
)

// A stock is a SoftHSM token that is filled once and then copied, because importing its keys would take much longer.
type stock struct {
	label, serial string
	tokens        string // the directory of its SoftHSM
}

// newStock creates a token with P-256 key pairs.
func newStock(b *testing.B, label string, keys int) stock {
	dir := b.TempDir()
	soft := hsmtest.SoftHSM(b, dir)
	module := hsmtest.Start(b, soft)
	info, err := module.InitToken(b.Context(), label, []byte(code), []byte(code))
	if err != nil {
		b.Fatal(err)
	}

	module.Close()
	bare, err := OpenBare(soft.Path, soft.Env["SOFTHSM2_CONF"], dir)
	if err != nil {
		b.Fatal(err)
	}

	c := &benchCluster{bare: []*Bare{bare}}
	c.makeKeys(b, c.token(b, 0, label), "P-256", keys)
	return stock{label, info.Serial, filepath.Join(dir, "tokens")}
}

// slot returns the request for a slot with a copy of the token, whose keys stay where they are.
func (s stock) slot() slots.NewSlot {
	return slots.NewSlot{Label: s.label, Mode: model.Manual, Code: []byte(code), Serial: s.serial, Sync: model.ByHand}
}

// copyTo puts the token among those in a directory.
func (s stock) copyTo(b *testing.B, tokens string) {
	if err := os.CopyFS(tokens, os.DirFS(s.tokens)); err != nil {
		b.Fatal(err)
	}
}
