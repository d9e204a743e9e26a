package files

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestTextReader(t *testing.T) {
	long := strings.Repeat("x", 4096) // fills a buffer of the reader
	gap := strings.Repeat("\n", 5000)
	for _, c := range []struct{ file, want string }{
		{"", ""},
		{"\r\n", ""},
		{"a\r\n\r\nb\rc\n\n\r\n", "a\n\nb\nc\n"},
		{"\ufeffa \xff", "a \xff\n"},
		{"\xff\xfe\xfc\x00\r\x00\n\x00", "ü\n"},
		{"\xfe\xff\x00\xfc", "ü\n"},
		{long, long + "\n"},
		{long + gap + long + gap, long + gap + long + "\n"},
	} {
		for _, r := range []io.Reader{strings.NewReader(c.file), iotest.OneByteReader(strings.NewReader(c.file))} {
			if got, err := io.ReadAll(TextReader(r)); err != nil || string(got) != c.want {
				t.Errorf("%.20q: %.20q, %v", c.file, got, err)
			}
		}
	}
}
