package csvfile

import (
	"encoding/csv"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func written(t *testing.T, row ...string) string {
	t.Helper()
	var b strings.Builder
	if err := Write(&b, [][]string{row}); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestValues(t *testing.T) {
	for value, want := range map[string]string{
		"":                   "",
		"root-ca":            "root-ca",
		`CN=Zürich, "A"; B;`: `CN=Zürich, "A"; B;`,
		"=1+1":               "'=1+1",
		" @A1":               "' @A1",
		"＝1+1":               "'＝1+1",
		"web;=1+1;x":         "web;'=1+1;x",
		`web;"+1`:            `web;'"+1`,
		"web\t-1":            "web\t'-1",
		"web\n=1":            "web\n'=1",
	} {
		row, err := csv.NewReader(strings.NewReader(written(t, "first", value))).Read()
		if err != nil || !slices.Equal(row, []string{"first", want}) {
			t.Errorf("%q is read as %q, want %q: %v", value, row, want, err)
		}
	}
}

// Each value of up to five of these characters is tried, in the first column and in a later one.
func TestNoSeparatorUncoversAFormula(t *testing.T) {
	formula := regexp.MustCompile(`(^|[;\t\r\n])[ "]*=`)

	values := []string{""}
	for i := 0; len(values[i]) < 5; i++ {
		for _, c := range "=a;\t\r\n \"," {
			values = append(values, values[i]+string(c))
		}
	}

	for _, value := range values {
		if line := written(t, value, value); formula.MatchString(line) {
			t.Fatalf("%q is written as %q", value, line)
		}
	}
}
