package audit

import (
	"reflect"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// An export that an editor has saved gets the verdict of the original, also if that was changed.
func TestVerifyAuditAsSaved(t *testing.T) {
	w := newSignedTrail(t, 8)
	good := strings.Join(w.export(t), "")
	crlf := strings.NewReplacer("\n", "\r\n").Replace
	utf16 := func(text string, order unicode.Endianness, mark unicode.BOMPolicy) string {
		wide, err := unicode.UTF16(order, mark).NewEncoder().String(text)
		must(t, err)
		return wide
	}
	verifySaved := func(file string) *Verdict {
		text, err := Unpacked(strings.NewReader(file))
		must(t, err)
		v, err := Verify(text, w.poc)
		must(t, err)
		return v
	}

	for _, text := range []string{
		good,
		strings.Replace(good, "Grüße", "Grüsse", 1),
		strings.Replace(good, `"name":"Test"`, `"name":"Best"`, 1),
		strings.Replace(good, "}\n", "} \n", 1),
		strings.Replace(good, "}\n", "}\n\n", 1),
		good + "\nmore\n",
	} {
		want := verify(t, []string{text}, w.poc)
		if want.Intact() != (text == good) {
			t.Fatalf("the original: %v", want.Findings)
		}

		for name, file := range map[string]string{
			"CRLF":               crlf(text),
			"CR":                 strings.ReplaceAll(text, "\n", "\r"),
			"a mark":             "\ufeff" + text,
			"UTF-16LE":           utf16(crlf(text), unicode.LittleEndian, unicode.UseBOM),
			"UTF-16BE":           utf16(text, unicode.BigEndian, unicode.UseBOM),
			"no final newline":   strings.TrimSuffix(text, "\n"),
			"an empty last line": crlf(text + "\n"),
		} {
			if got := verifySaved(file); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %v, want %v", name, got.Findings, want.Findings)
			}
		}
	}

	v := verifySaved(utf16(good, unicode.LittleEndian, unicode.IgnoreBOM))
	if v.Intact() || !strings.Contains(v.Findings[0], "byte order mark") {
		t.Errorf("UTF-16 without its mark: %v", v.Findings)
	}
}
