package hsm

import (
	"bytes"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// A redactor redacts codes from a module's output: with debugging on, some modules print their arguments.
type redactor struct {
	mu    sync.Mutex
	codes map[*byte][]byte // the codes of calls that are running or have just ended
}

// redactDelay limits how long after a call its output may still arrive.
const redactDelay = time.Second

// track records the codes in the arguments of a call until it is done and its output has been read.
func (h *redactor) track(args any, output *lineLog) (done func()) {
	var codes [][]byte
	switch a := args.(type) {
	case CodeArgs:
		codes = [][]byte{a.Code}
	case SetCodeArgs:
		codes = [][]byte{a.Old, a.New}
	case InitTokenArgs:
		codes = [][]byte{a.OfficerCode, a.Code}
	case PIVWriteArgs:
		raw, _ := hex.AppendDecode(nil, a.ManagementKey) // it was checked
		defer clear(raw)
		codes = [][]byte{a.Code, a.ManagementKey, raw}
	case UseShareArgs:
		codes = [][]byte{a.Code}
	default:
		return func() {}
	}

	var own [][]byte
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.codes == nil {
		h.codes = map[*byte][]byte{}
	}

	for _, code := range codes {
		if len(code) > 0 {
			c := bytes.Clone(code)
			own = append(own, c)
			h.codes[&c[0]] = c
		}
	}

	return func() {
		time.AfterFunc(redactDelay, func() {
			output.awaitIdle()
			h.mu.Lock()
			defer h.mu.Unlock()
			for _, c := range own {
				delete(h.codes, &c[0])
				clear(c)
			}
		})
	}
}

// redact overwrites in text all codes that this module was given or still holds.
func (m *Module) redact(text []byte) {
	m.mu.Lock()
	for _, code := range m.held {
		blank(text, code)
	}
	m.mu.Unlock()
	m.secret.mu.Lock()
	defer m.secret.mu.Unlock()
	for _, code := range m.secret.codes {
		blank(text, code)
	}
}

const dumpLineBytes = 16

// blank overwrites a code in text with zeros, including its parts on separate lines of a hex dump.
func blank(text, code []byte) {
	if len(code) == 0 {
		return
	}
	blankPart(text, code)
	for part := range slices.Chunk(code, dumpLineBytes) {
		if len(part) > 2 { // shorter parts occur in any text
			blankPart(text, part)
		}
	}
}

// blankPart overwrites a part in raw form, and in hexadecimal with or without separators.
func blankPart(text, code []byte) {
	overwrite(text, text, code)
	digits := hex.EncodeToString(code)
	lower := bytes.Clone(text) // and not ToLower, which makes some letters longer
	for i, c := range lower {
		if 'A' <= c && c <= 'F' {
			lower[i] = c + 'a' - 'A'
		}
	}

	overwrite(text, lower, []byte(digits))
	var pairs []string
	for pair := range slices.Chunk([]byte(digits), 2) {
		pairs = append(pairs, string(pair))
	}

	for _, between := range []string{" ", ":", ", ", " 0x", ", 0x"} {
		overwrite(text, lower, []byte(strings.Join(pairs, between)))
	}
}

// overwrite zeroes text wherever code occurs in seen, which has the same length.
func overwrite(text, seen, code []byte) {
	for at := 0; ; at += len(code) {
		i := bytes.Index(seen[at:], code)
		if i < 0 {
			return
		}
		at += i
		clear(text[at : at+len(code)])
	}
}

// maxPrintedCode is the maximum length of a code in a module's output.
const maxPrintedCode = 6 * MaxCode

// blanked matches a code that was overwritten.
var blanked = regexp.MustCompile("\x00+")
