package issuing

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Serial numbers as programs print them, in lower case.
var (
	serialLabel = regexp.MustCompile(`^serial[ _]?(?:number)?\s*(\(hex\))?\s*([:=])\s*`)
	serialTwice = regexp.MustCompile(`^(-?\d+)\s*\((-?0x[0-9a-f]+)\)$`)        // OpenSSL, NSS and step
	serialBytes = regexp.MustCompile(`^[0-9a-f]{1,2}(?:[:\s-]+[0-9a-f]{2})+$`) // Vault has hyphens
)

// readSerial returns a serial number read as hexadecimal and as decimal, both in hexadecimal. A reading that its form rules out is "".
func readSerial(text string) (asHex, asDecimal string) {
	text = strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Cf, r) { // Windows adds marks for the direction
			return -1
		} else if unicode.IsSpace(r) {
			return ' '
		}
		return unicode.ToLower(r)
	}, text)

	text = strings.Trim(text, ` "`)
	onlyHex := false
	if m := serialLabel.FindStringSubmatch(text); m != nil {
		text = text[len(m[0]):]
		onlyHex = m[1] != "" || m[2] == "="
	}

	if m := serialTwice.FindStringSubmatch(text); m != nil {
		if asHex, _ = readSerial(m[2]); asHex != inBase(m[1], 10) {
			return "", ""
		}
		return asHex, ""
	}

	sign := ""
	for _, minus := range []string{"-", "(negative)"} {
		if rest, negative := strings.CutPrefix(text, minus); negative {
			sign = "-"
			text = rest
		}
	}

	if text = strings.TrimSpace(text); serialBytes.MatchString(text) {
		text = strings.ReplaceAll(text, "-", "")
		onlyHex = true
	}

	onlyHex = onlyHex || strings.HasPrefix(text, "0") || strings.Contains(text, ":")
	text = sign + strings.TrimPrefix(strings.NewReplacer(":", "", " ", "").Replace(text), "0x")
	if asHex, asDecimal = inBase(text, 16), inBase(text, 10); onlyHex || asDecimal == asHex {
		return asHex, ""
	}
	return asHex, asDecimal
}

// inBase returns a number in hexadecimal, or "" if it is none or too long for a certificate.
func inBase(digits string, base int) string {
	if len(digits) > 2*model.MaxSerial {
		return ""
	}
	n, ok := new(big.Int).SetString(digits, base)
	if !ok || n.BitLen() > 4*model.MaxSerial {
		return ""
	}
	return n.Text(16)
}

// SerialArgument returns a serial number in a form that has only one reading.
func SerialArgument(serial string) string { return strings.Replace("0x"+serial, "0x-", "-0x", 1) }

// findSerial returns the certificate with the serial number of r. A number with two readings counts only if the key is known to have
// signed one of them, and nothing is known of the other.
func (r Revoking) findSerial(all []Issued, v *Remarks) (Issued, error) {
	recorded := func(serial string) (Issued, bool) {
		if at := slices.IndexFunc(all, func(c Issued) bool { return c.Serial == serial }); at >= 0 {
			return all[at], true
		}
		return Issued{Serial: serial}, false
	}

	asHex, asDecimal := readSerial(r.Serial)
	given := acts.Clipped(strings.TrimSpace(r.Serial))
	if asHex == "" && asDecimal == "" {
		return Issued{}, invalid("%q is not a serial number: give it as in 5f3a9c01, 5f:3a:9c:01 or 0x5f3a9c01", given)
	}

	c, known := recorded(cmp.Or(asHex, asDecimal))
	if asHex != "" && asDecimal != "" {
		other, otherKnown := recorded(asDecimal)
		// With Unrecorded, the user may mean the reading that is not recorded. An entry of an imported list is no record of a certificate.
		switch {
		case !r.Unrecorded && !c.Until.IsZero() && !otherKnown:
			v.Notes = append(v.Notes, fmt.Sprintf("The serial number %s was read as hexadecimal.", given))
		case !r.Unrecorded && !other.Until.IsZero() && !known:
			v.Notes = append(v.Notes, fmt.Sprintf("The serial number %s was read as decimal.", given))
			return other, nil
		default:
			return Issued{}, invalid("the serial number %s can be read in two ways: as hexadecimal it is %s, and as decimal it is %s. "+
				"Give the one that you mean, with 0x", given, c.reading(known), other.reading(otherKnown))
		}
	}

	if !known && !r.Unrecorded {
		return Issued{}, notFound("no certificate with the serial number %s (hexadecimal) is recorded for this key: check the number, "+
			"or revoke the certificate from its file. If that is lost, add --unrecorded on the command line", c.Serial)
	}
	return c, nil
}

// reading describes the certificate that a serial number would name.
func (c Issued) reading(recorded bool) string {
	switch {
	case !recorded:
		return SerialArgument(c.Serial) + " (not recorded)"
	case c.Subject == "":
		return SerialArgument(c.Serial) + " (revoked already)"
	}
	return SerialArgument(c.Serial) + " (" + c.Subject + ")"
}
