// Package pemtext reads PEM that people have saved, pasted or sent by mail. Its lines may be joined, quoted or indented, or escaped as
// in JSON. The package encoding/pem would skip such a block, and also a damaged one, without an error. So that package is only for PEM
// which Keyferry has written itself.
package pemtext

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/internal/files"
)

const (
	dashes    = "-----"
	begin     = dashes + "BEGIN"
	end       = dashes + "END"
	wideBegin = "-\x00-\x00B\x00E\x00G\x00I\x00N" // in UTF-16
	maxLabel  = 64
)

var (
	// ErrDamaged is the error for a block that is incomplete, or not in base64.
	ErrDamaged = errors.New(`the file is damaged or cut off between "-----BEGIN" and "-----END": copy it again`)

	errMixed = errs.Mark(files.ErrNotText, "one part of the file is in UTF-16, and another is not: save all parts as UTF-8, and join them again")
)

var (
	// JSON and environment files escape line ends and slashes. Mail programs write "=" as "=3D", and web pages add special spaces.
	escapes = strings.NewReplacer("\r", "\n", `\r`, "\n", `\n`, "\n", `\/`, "/", "=3D", "=", "\u00a0", " ", "\u200b", "")
	quotes  = strings.NewReplacer(">", " ", "|", " ")

	// JSON may escape any character by its number, as .NET does with "+" and Gson with "=".
	numbered = regexp.MustCompile(`\\u00(0[AaDd]|[2-7Aa][[:xdigit:]])`)

	// The two headers of an encrypted key are also found in joined lines. Any other header ends with its line.
	header = regexp.MustCompile(`Proc-Type:\s*4,\s*ENCRYPTED|DEK-Info:\s*([\w-]+),?[ \t]*([0-9A-Fa-f]*)|[\w-]+:.*`)
)

// A Block is one object of a file. It has headers only if it is an encrypted key (RFC 1421).
type Block struct {
	pem.Block
	Before string // the text since the previous block
}

// Decode returns the blocks of a file, or none if it has no PEM. With an error, it also returns those that it could read. The text
// around the blocks may be in any code page.
func Decode(file []byte) ([]Block, error) {
	if bytes.Contains(file, []byte(wideBegin)) && bytes.Contains(file, []byte(begin)) {
		return nil, errMixed
	}

	decoded := files.Decode(file)
	defer clear(decoded)
	text := escapes.Replace(numbered.ReplaceAllStringFunc(string(decoded), unescape))
	switch {
	case strings.Contains(text, wideBegin):
		return nil, files.ErrNotText
	case !strings.Contains(text, begin) && !strings.Contains(text, end):
		return nil, nil
	}
	return decodeBlocks(text)
}

func unescape(escape string) string {
	character, _ := strconv.Unquote(`"` + escape + `"`) // the pattern matches only valid escapes
	return character
}

func decodeBlocks(text string) (blocks []Block, err error) {
	parts := strings.Split(text, begin)
	around := parts[0]
	err = checkAround(around)
	for _, part := range parts[1:] {
		inner, after, ended := strings.Cut(part, end)
		if block, ok := decodeBlock(inner); ok && ended {
			blocks = append(blocks, Block{block, around})
		} else {
			err = ErrDamaged
		}

		around = after
		err = cmp.Or(err, checkAround(around))
	}
	return blocks, err
}

// decodeBlock reads the text between "-----BEGIN" and "-----END".
func decodeBlock(inner string) (block pem.Block, ok bool) {
	label, body, found := strings.Cut(quotes.Replace(inner), dashes)
	block.Type = strings.Join(strings.Fields(label), " ")
	if !found || block.Type == "" || len(block.Type) > maxLabel {
		return pem.Block{}, false
	}

	if strings.Contains(body, ":") { // the search would be slow in a long CRL
		block.Headers = encryptionHeaders(body)
		body = header.ReplaceAllString(body, "")
	}

	block.Bytes, ok = Base64(body)
	return block, ok
}

func encryptionHeaders(body string) map[string]string {
	for _, m := range header.FindAllStringSubmatch(body, -1) {
		if cipher, iv := m[1], m[2]; cipher != "" {
			return map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": cipher + "," + iv}
		}
	}
	return nil
}

// Base64 decodes the body of a block, which people also copy without the lines around it. Spaces and padding do not count.
func Base64(text string) (data []byte, ok bool) {
	digits := strings.TrimRight(strings.Join(strings.Fields(text), ""), "=")
	data, err := base64.RawStdEncoding.DecodeString(digits)
	return data, err == nil
}

// checkAround fails if the text before or after a block has what may be another object, which would be overlooked.
func checkAround(text string) error {
	const line = 60 // of base64
	isBinary := func(r rune) bool { return r >= 1 && r <= 8 }
	separates := func(r rune) bool {
		return r != '+' && r != '/' && (r > unicode.MaxASCII || (!unicode.IsLetter(r) && !unicode.IsDigit(r)))
	}

	if strings.Contains(text, end) {
		return ErrDamaged
	}
	if strings.ContainsFunc(text, isBinary) {
		return errors.New("the file has binary data around its PEM text, as an archive has: extract it, or put each object in its own file")
	}

	for word := range strings.FieldsFuncSeq(text, separates) {
		if len(word) >= line && word[0] == 'M' && word[1] >= 'A' && word[1] <= 'I' { // a SEQUENCE
			return errors.New(`the file has base64 outside the lines "-----BEGIN" and "-----END": correct those lines, or put each object in its own file`)
		}
	}
	return nil
}
