package pemtext

import (
	"bytes"
	"regexp"
	"unicode"
	"unicode/utf8"

	"github.com/keyferry/keyferry/internal/files"
)

// digits matches a piece of base64 or hexadecimal text that random bytes practically never have. It allows the zero bytes of UTF-16
// without a mark, so that such text is refused for its encoding.
var digits = regexp.MustCompile(`([\w+/: -]\x00?){32}`)

// IsText tells text from raw bytes, for a signature or a ciphertext that may come as either. Raw bytes may begin like a byte order mark,
// and text may have a comment in any code page, so its validity alone does not decide. The caller tries DER first, because
// names in it can look like text.
func IsText(file []byte) bool {
	isBinary := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	if utf8.Valid(file) && !bytes.ContainsFunc(file, isBinary) {
		return true
	}

	const enough = 64 << 10
	return digits.Match(files.Decode(file[:min(len(file), enough)]))
}
