package issuing

import (
	"fmt"
	"strings"
	"testing"
)

func TestSerialNumbersAsProgramsPrintThem(t *testing.T) {
	for text, want := range map[string][2]string{
		"5f3a9c01": {"5f3a9c01"}, "5F:3A:9C:01": {"5f3a9c01"}, "5f-3a-9c-01": {"5f3a9c01"}, "\u200e5f 3a\u00a09c 01\r\n": {"5f3a9c01"},
		"Serial number: 5f3a9c01": {"5f3a9c01"}, "Serial Number:\n  5f:3a:\n  9c:01": {"5f3a9c01"}, `"5f3a9c01"`: {"5f3a9c01"},
		"serial=1000": {"1000"}, "Serial Number (hex): 1000": {"1000"}, "0x1000": {"1000"}, "10:00": {"1000"}, "10-00": {"1000"}, "001000": {"1000"},
		"4096 (0x1000)": {"1000"}, "Serial Number: -5 (-0x5)": {"-5"}, "serial=-0100": {"-100"}, "(Negative)01:00": {"-100"}, "-0x100": {"-100"},
		"0": {"0"}, "7": {"7"}, "4096": {"4096", "1000"}, "-16": {"-16", "-10"}, "Serial Number: 4096": {"4096", "1000"},
		"4097 (0x1000)": {}, "1g": {}, "1,000": {}, "0x": {}, "-": {}, strings.Repeat("f", 65): {},
	} {
		if asHex, asDecimal := readSerial(text); [2]string{asHex, asDecimal} != want {
			t.Errorf("%q is read as %q and %q", text, asHex, asDecimal)
		}
	}
}

func TestNoSerialNumberIsGuessedSilently(t *testing.T) {
	const long, longInDecimal = "ffffffffffffffffffff", "1208925819614629174706175"
	all := []Issued{{Serial: long, Subject: "CN=www"}, {Serial: "10"}, {Serial: "20"}, {Serial: "32"}}
	for _, c := range []struct{ given, serial, says string }{
		{longInDecimal, long, "read as decimal"},
		{"10", "10", "read as hexadecimal"},
		{"4096", "4096", "If it is decimal, revoke 0x1000 instead"},
		{"0x16", "16", "{[] []}"},
		{"16", "", "0x16 (not recorded), and as decimal it is 0x10 (revoked already)"},
		{"32", "", "two ways"},
		{"1208925819614629174706174", "", "as decimal it is 0xfffffffffffffffffffe (not recorded)"},
	} {
		var v Remarks
		found, err := Revoking{Serial: c.given, Unrecorded: true}.findSerial(all, &v)
		if said := fmt.Sprint(v, err); found.Serial != c.serial || !strings.Contains(said, c.says) {
			t.Errorf("%s names %q: %s", c.given, found.Serial, said)
		}
	}
}
