package hsmcard

import (
	"strings"
	"testing"
)

// PicoKey is the label of a Pico HSM's device key.
const PicoKey = "ESPICOHSMTR"

// ImitatePico gives a card without keys three traits of the Pico HSM 6.6: modules show its device key, a write drops the rest of its
// file, and the answer to a partial read offers the rest.
func (d *Device) ImitatePico(t testing.TB) {
	t.Helper()
	d.Generate(t, "EC:prime256v1", PicoKey, strings.Repeat("00", 20))

	defer d.lock()()
	for _, kind := range []uint16{keyFiles, descriptionFiles, certificateFiles} {
		d.files[kind] = d.files[kind|1]
		delete(d.files, kind|1)
	}
	d.pico = true
}
