package pemtext

import (
	"bytes"
	"encoding/pem"
	"reflect"
	"strings"
	"testing"
)

var blocks = []pem.Block{
	{Type: "CERTIFICATE REQUEST", Bytes: bytes.Repeat([]byte{0xff, 0xfb}, 50)},
	{Type: "EC PRIVATE KEY", Bytes: []byte("encrypted"), Headers: map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES-128-CBC,0A1B"}},
}

var clean = string(pem.EncodeToMemory(&blocks[0])) + string(pem.EncodeToMemory(&blocks[1]))

func wide(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }

func TestSavedAndPasted(t *testing.T) {
	lineEnds := func(with string) string { return strings.ReplaceAll(clean, "\n", with) }
	for name, file := range map[string]string{
		"clean":                  clean,
		"CRLF":                   lineEnds("\r\n"),
		"CR":                     lineEnds("\r"),
		"empty lines":            lineEnds("\n\n"),
		"trailing spaces":        lineEnds(" \t\n"),
		"joined":                 lineEnds(" "),
		"indented":               lineEnds("\n    "),
		"quoted twice":           "Anna wrote:\n> > " + lineEnds("\n> > "),
		"quoted and joined":      lineEnds(" > "),
		"JSON":                   `{"pem": "` + strings.ReplaceAll(lineEnds(`\r\n`), "/", `\/`) + `"}`,
		"JSON with numbers":      strings.NewReplacer("+", `\u002B`, "/", `\u002f`, "=", `\u003d`, "\n", `\u000A`).Replace(clean),
		"source of a mail":       strings.ReplaceAll(clean, "=", "=3D"),
		"no padding":             strings.ReplaceAll(clean, "=", ""),
		"no-break spaces":        strings.ReplaceAll(clean, " ", "\u00a0"),
		"zero-width spaces":      lineEnds("\u200b\n"),
		"a wrapped label":        strings.ReplaceAll(clean, " REQUEST", "\n> REQUEST"),
		"a mark for each":        strings.ReplaceAll(clean, begin, "\ufeff"+begin),
		"UTF-16":                 "\xff\xfe" + wide(lineEnds("\r\n")),
		"a title in Latin-1":     "Schl\xfcssel\n" + clean,
		"the end of a DOS file":  clean + "\x1a",
		"without the last break": strings.TrimSpace(clean),
	} {
		found, err := Decode([]byte(file))
		var got []pem.Block
		for _, b := range found {
			got = append(got, b.Block)
		}
		if err != nil || !reflect.DeepEqual(got, blocks) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestNothingIsOverlooked(t *testing.T) {
	for name, c := range map[string]struct {
		file, says string
		readable   int
	}{
		"the start is missing":    {clean[40:], "cut off", 1},
		"the end is missing":      {clean[:len(clean)-30], "cut off", 1},
		"a foreign character":     {strings.Replace(clean, "//", "/?", 1), "damaged", 1},
		"UTF-16 without its mark": {wide(clean), "UTF-16 with a byte order mark", 0},
		"UTF-8 after UTF-16":      {"\xff\xfe" + wide(clean) + clean, "save all parts as UTF-8", 0},
		"an archive":              {"PK\x03\x04" + clean, "binary data", 2},
		"base64 without lines":    {clean + "MII" + strings.Repeat("A", 61), "base64 outside", 2},
	} {
		if found, err := Decode([]byte(c.file)); len(found) != c.readable || err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %d blocks, %v", name, len(found), err)
		}
	}
}
