package objects

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// Clients see the same conflicts as synchronization, whatever the classes of the keys are.
func TestShadowedKeysOfAnyClass(t *testing.T) {
	known := map[string]model.Held{
		"pair":         {Class: model.PrivateKey, Type: "EC P-256", ID: "01", Label: "app"},
		"pair2":        {Class: model.PrivateKey, Type: "EC P-256", ID: "02", Label: "app"},
		"pairNoID":     {Class: model.PrivateKey, Type: "EC P-256", Label: "app"},
		"secret":       {Class: model.SecretKey, Type: "AES 256", ID: "03", Label: "app"},
		"secretSameID": {Class: model.SecretKey, Type: "AES 256", ID: "01", Label: "data"},
		"secretStays":  {Class: model.SecretKey, Type: "AES 256", ID: "04", Label: "app", Obstacle: "not extractable"},
	}
	client := program
	client.Rights = []string{"aes"}

	for name, c := range map[string]struct {
		copies string // each as key@node, the oldest first
		hidden string
	}{
		"a secret key with the label of a pair": {"pair@1 secret@2", "secret"},
		"a pair with the label of a secret key": {"secret@1 pair@2", "pair"},
		"a secret key with the ID of a pair":    {"pair@1 secretSameID@2", "secretSameID"},
		"a pair without an ID":                  {"pair@1 pairNoID@2", "pairNoID"},
		"pairs may share a label":               {"pair@1 pair2@2", ""},
		"a hidden key hides no other":           {"pair@1 secret@2 pair2@3", "secret"},
		"one token has both":                    {"pair@1 pair@2 secretStays@1 secretSameID@2 secretSameID@3", ""},
		"a later copy is not a newer key":       {"pair@1 secret@2 pair@3", "secret"},
		"only one of two pairs is on its token": {"pair@1 pair2@2 secret@1", "secret"},
		"two secret keys beside a pair":         {"pair@1 pair@2 secret@1 secret@3 secretStays@1", "secretStays"},
	} {
		held := map[string]model.Inventory{}
		for i, one := range strings.Fields(c.copies) {
			fp, node, _ := strings.Cut(one, "@")
			h := known[fp]
			h.Fingerprint = fp
			h.Since = time.Unix(int64(i), 0)
			held[node] = held[node].WithKey(fp, h)
		}

		s := agreed(hsm.Objects{})
		s.Keys["s"] = held
		hidden := slices.Sorted(maps.Keys(node1.newClientView(s, client, nil).shadowedKeys()))
		if strings.Join(hidden, " ") != c.hidden {
			t.Errorf("%s: hidden are %v, want %q", name, hidden, c.hidden)
		}
	}
}
