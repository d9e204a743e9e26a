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

func TestNoSerialNumberIsGuessed(t *testing.T) {
	const long, longInDecimal = "ffffffffffffffffffff", "1208925819614629174706175"
	all := []Issued{{Serial: "50"}} // an entry of an imported list
	for _, serial := range []string{long, "10", "20", "32"} {
		all = append(all, Issued{Serial: serial, Subject: "CN=www", Until: importTime})
	}

	for _, c := range []struct {
		given        string
		unrecorded   bool
		serial, says string
	}{
		{longInDecimal, false, long, "read as decimal"},
		{"10", false, "10", "read as hexadecimal"},
		{"16", false, "10", "read as decimal"},
		{"0x16", true, "16", "{[] []}"},
		{"7", true, "7", "{[] []}"},
		{"4096", true, "", "0x4096 (not recorded), and as decimal it is 0x1000 (not recorded)"},
		{"16", true, "", "0x16 (not recorded), and as decimal it is 0x10 (CN=www)"},
		{"32", false, "", "two ways"},
		{"50", false, "", "0x50 (revoked already), and as decimal it is 0x32 (CN=www)"},
		{"80", false, "", "as decimal it is 0x50 (revoked already)"},
		{"1208925819614629174706174", true, "", "as decimal it is 0xfffffffffffffffffffe (not recorded)"},
	} {
		var v Remarks
		found, err := Revoking{Serial: c.given, Unrecorded: c.unrecorded}.findSerial(all, &v)
		if said := fmt.Sprint(v, err); found.Serial != c.serial || !strings.Contains(said, c.says) {
			t.Errorf("%s names %q: %s", c.given, found.Serial, said)
		}
	}
}
