package syncpkg

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"testing"
)

// Anyone who finds a package learns where it comes from and how many keys are in it, and nothing that is said of the keys.
func TestPackageHidesNames(t *testing.T) {
	w := newWorld(t)
	h := w.header()
	keys := w.allKeys(t)
	for i := range keys { // a short name may stand in ciphertext by chance
		keys[i].Label = "the key called " + keys[i].Label
		for j := range keys[i].Certificates {
			keys[i].Certificates[j].Label = "the certificate called " + keys[i].Certificates[j].Label
		}
	}

	file, err := Seal(h, w.content(t, h, []string{"node2"}, keys...), w.recipients("node2"), w.source)
	must(t, err)
	hidden := [][]byte{}
	for _, k := range keys {
		hidden = append(hidden, []byte(k.Label), k.Public, k.Wrapped, k.Subject)
		for _, c := range k.Certificates {
			hidden = append(hidden, []byte(c.Label), c.DER)
		}
	}

	looked := 0
	for _, part := range hidden {
		if len(part) < 9 {
			continue
		}
		looked++
		head := part[:min(len(part), 24)/3*3] // whole groups of base64
		for _, form := range []string{string(head), hex.EncodeToString(head), base64.StdEncoding.EncodeToString(head), base64.RawURLEncoding.EncodeToString(head)} {
			if bytes.Contains(file, []byte(form)) {
				t.Errorf("the package shows %q", form)
			}
		}
	}

	if looked < 15 || !bytes.Contains(file, []byte(`"node2"`)) {
		t.Errorf("%d parts were looked for in\n%.600q", looked, file)
	}
}
