package hsm

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"
	"unicode"
)

// A token is addressed by its serial number if that is unique. But in PKCS#11 the number belongs to the device: all tokens
// of a TPM share one, the tokens for several codes of a card may, and some modules report none. The address then includes the label.

// maxAddress is the length in bytes of the longest address that the cluster stores.
const maxAddress = 32

// Address combines the serial number and label of a token: "0000000000000000:payroll", or "label:payroll" without a serial
// number. A label that does not fit is truncated, and its hash is appended.
func Address(number, label string) string {
	prefix := cmp.Or(number, "label") + ":"
	printable := strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return -1
	}, label)
	if printable == label && len(prefix+label) <= maxAddress {
		return prefix + label
	}

	sum := sha256.Sum256([]byte(label))
	hash := fmt.Sprintf("~%x", sum[:4])
	room := max(maxAddress-len(prefix)-len(hash), 0)
	return prefix + strings.ToValidUTF8(printable[:min(len(printable), room)], "") + hash
}

// Find returns the token with an address. label is the token's label when its address was stored, or empty if unknown.
// It is needed because another token may have the same serial number by now.
func (i Info) Find(address, label string) (TokenInfo, error) {
	var found []TokenInfo
	var others []string // with the serial number and another label

	address = printableSerial(address) // older versions have stored it as the module shows it
	for _, t := range i.Tokens {
		switch {
		case !t.Initialized:
		// The address is either the serial number with the label, or the serial number alone. In the second form, the label must still be the
		// stored one, if that is known.
		case Address(t.Number, t.Label) == address, address != "" && t.Number == address && (label == "" || t.Label == label):
			found = append(found, t)
		case address != "" && t.Number == address:
			others = append(others, fmt.Sprintf("%q", t.Label))
		}
	}

	err := &Error{Code: NoToken, Object: "token " + address}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1 && found[0].Label != found[1].Label:
		err.Code = NotUnique
		err.Detail = fmt.Sprintf("several tokens have this serial number: name one with its label, as in %q", Address(found[0].Number, found[0].Label))
	case len(found) > 1:
		err.Code = NotUnique
		err.Detail = fmt.Sprintf("several tokens have this serial number and the label %q: "+
			"no authentication code is tried on either until one of them has another label, or is removed", found[0].Label)
	case len(others) > 0:
		err.Detail = fmt.Sprintf("its label was %q, but the token with its serial number is called %s now, so no authentication code is tried there. "+
			"If it is the same token, restore its label with the HSM's own tool", label, strings.Join(others, " and "))
	default:
		err.Detail = "the module does not show it; is the device connected?"
		err.Advice = i.changingSerial()
	}

	return TokenInfo{}, err
}

// Know records the label that a token had when its address was stored. The token then keeps its address if another
// one with the same serial number appears, and that one never gets it.
func (m *Module) Know(address, label string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known[address] = label
}

// label returns the label that Know has recorded for an address.
func (m *Module) label(address string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known[address]
}

// address sets the address of each token: the one that it is known by, its serial number if that is unique, or both
// serial number and label.
func (m *Module) address(tokens []TokenInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	shared := map[string]int{} // number of tokens by serial number
	same := map[string]int{}   // number of tokens by serial number and label
	for _, t := range tokens {
		if t.Initialized {
			shared[t.Number]++
			same[Address(t.Number, t.Label)]++
		}
	}

	for i := range tokens {
		t := &tokens[i]
		if !t.Initialized {
			continue
		}
		t.Serial = Address(t.Number, t.Label)
		t.Twin = same[t.Serial] > 1
		_, whole := m.known[t.Serial]
		label, taken := m.known[t.Number]
		// The serial number alone is the address if it was recorded for this label, or if it is not recorded and no other token has it. A
		// token that is already known by the long form keeps that.
		if t.Number != "" && !whole && ((taken && label == t.Label) || (!taken && shared[t.Number] == 1)) {
			t.Serial = t.Number
		}
	}
}

// Free returns a slot in which a token can be created. If there is none, the error names the slots that count as in use
// although the module does not report them as initialized.
func (i Info) Free() (TokenInfo, error) {
	var doubtful []string
	for _, t := range i.Tokens {
		if !t.Initialized {
			return t, nil
		}
		if t.Evidence != "" {
			name := fmt.Sprintf("slot %d", t.SlotID)
			if t.Number+t.Label != "" {
				name += fmt.Sprintf(" (serial %q)", cmp.Or(t.Number, Address("", t.Label)))
			}
			doubtful = append(doubtful, fmt.Sprintf("%s counts as in use, because %s", name, t.Evidence))
		}
	}

	err := &Error{Code: NoFreeSlot}
	if len(doubtful) > 0 {
		err.Detail = strings.Join(doubtful, "; ") + ". The module does not say that it is initialized, and to initialize it again would destroy its contents. " +
			"Use it as it is (\"HSMs\", or \"keyferry slots create\" with --serial), or initialize it with the HSM's own tool first"
	}
	return TokenInfo{}, err
}
