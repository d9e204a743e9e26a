package secrets

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/internal/files"
	"golang.org/x/text/encoding/unicode"
)

const byteOrderMark = "\ufeff"

func utf16(order unicode.Endianness, mark unicode.BOMPolicy, text string) string {
	encoded, _ := unicode.UTF16(order, mark).NewEncoder().String(text) // the texts are valid
	return encoded
}

func TestSecretsInEachEncoding(t *testing.T) {
	const text = " pin 1 \r\nਊ пароль\r\n" // the first letter of the second line consists of two line feeds in UTF-16
	want := []string{" pin 1 ", "ਊ пароль"}
	for name, input := range map[string]string{
		"CRLF":              text,
		"no final line end": " pin 1 \nਊ пароль",
		"mark":              byteOrderMark + text,
		"a file for each":   byteOrderMark + " pin 1 \r\n" + utf16(unicode.LittleEndian, unicode.UseBOM, "ਊ пароль"),
		"UTF-16":            utf16(unicode.LittleEndian, unicode.UseBOM, text),
		"big-endian":        utf16(unicode.BigEndian, unicode.UseBOM, text),
		"two in UTF-16":     utf16(unicode.LittleEndian, unicode.UseBOM, " pin 1 \r\n") + utf16(unicode.BigEndian, unicode.UseBOM, "ਊ пароль"),
		"two with a mark":   byteOrderMark + " pin 1 \r\n" + byteOrderMark + "ਊ пароль\r\n",
	} {
		r := NewReader(strings.NewReader(input))
		for _, line := range want {
			if got, err := r.Secret(io.Discard, ""); string(got) != line || err != nil {
				t.Errorf("%s: got %q, want %q: %v", name, got, line, err)
			}
		}
		if _, err := r.Line(); !errors.Is(err, io.EOF) {
			t.Errorf("%s: at the end: %v", name, err)
		}
	}
}

func TestReaderLeavesTheRest(t *testing.T) {
	in := strings.NewReader("one\n\n" + utf16(unicode.LittleEndian, unicode.UseBOM, "two\r\n") + "three\n")
	for _, want := range []string{"one", "", "two", "three"} {
		if got, err := NewReader(in).Line(); string(got) != want || err != nil {
			t.Errorf("got %q, want %q: %v", got, want, err)
		}
	}
}

// A token whose code was set with a mark needs a way to get one.
func TestOnlyOneMarkIsSkipped(t *testing.T) {
	r := NewReader(strings.NewReader(byteOrderMark + byteOrderMark + "pin\n"))
	if got, err := r.Line(); string(got) != byteOrderMark+"pin" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestGarbageIsNoSecret(t *testing.T) {
	for _, input := range []string{"one\rtwo\r", "one\x00two\n", "\xff\xfep\x00i", "\xff\xfemixed\n", strings.Repeat("x", maxLine+1)} {
		if got, err := NewReader(strings.NewReader(input)).Secret(io.Discard, ""); err == nil {
			t.Errorf("%.20q gives %.20q", input, got)
		}
	}
}

func TestOtherEncodingsAreNamed(t *testing.T) {
	for name, input := range map[string]string{
		"Windows-1252":          "gr\xfcn\n",
		"that after a mark":     byteOrderMark + "gr\xfcn\n",
		"UTF-16 with no mark":   utf16(unicode.LittleEndian, unicode.IgnoreBOM, "pin\r\n"),
		"big-endian, likewise":  utf16(unicode.BigEndian, unicode.IgnoreBOM, "pin\r\n"),
		"half a surrogate pair": "\xff\xfep\x00\x3d\xd8i\x00\n\x00",
	} {
		if got, err := NewReader(strings.NewReader(input)).Secret(io.Discard, ""); got != nil || !errors.Is(err, files.ErrNotText) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestWaitingTextIsReadLater(t *testing.T) {
	r := NewReader(strings.NewReader("one\r\ntwo\r\n"))
	waiting, err := r.Waiting()
	line, _ := r.Line()
	if string(waiting) != "one\ntwo" || string(line) != "one" || err != nil {
		t.Errorf("got %q, and then %q: %v", waiting, line, err)
	}
}

func TestForms(t *testing.T) {
	const composed, decomposed = "gr\u00fcn", "gru\u0308n"
	for _, typed := range []string{composed, decomposed, byteOrderMark + decomposed + "\r\n"} {
		forms := Forms([]byte(typed))
		for _, stored := range []string{composed, decomposed, byteOrderMark + composed, byteOrderMark + decomposed, typed} {
			if !slices.ContainsFunc(forms, func(form []byte) bool { return string(form) == stored }) {
				t.Errorf("%q does not open %q", typed, stored)
			}
		}
		if string(forms[0]) != composed {
			t.Errorf("%q is first tried as %q", typed, forms[0])
		}
	}

	if forms := Forms([]byte("plain")); len(forms) != 2 {
		t.Errorf("a wrong password costs %d hashes", len(forms))
	}
}
