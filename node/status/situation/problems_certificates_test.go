package situation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/members/webcert"
)

func TestConsoleProblems(t *testing.T) {
	now := time.Now()
	forADay := func(name string, left time.Duration) *webcert.Certificate {
		return &webcert.Certificate{Names: []string{name}, NotBefore: now.Add(left - 24*time.Hour), Expires: now.Add(left)}
	}

	alone := forADay("*.example.org", 8*time.Hour)
	alone.NoIssuer = true
	wrong := &webcert.Error{Cause: "/a does not exist", Remedy: "Check it."}
	for _, c := range []struct {
		name        string
		certificate *webcert.Certificate
		refused     *webcert.Error
		want        []string
	}{
		{"none", nil, nil, nil},
		{"when step renews", forADay("*.example.org", 8*time.Hour), nil, nil},
		{"step has failed", forADay("*.example.org", 3*time.Hour), nil, []string{"warn expires"}},
		{"expired", forADay("*.example.org", -time.Hour), wrong, []string{"bad unusable", "bad expires"}},
		{"wrong files at the start", nil, wrong, []string{"bad unusable"}},
		{"wrong files later", forADay("*.example.org", 8*time.Hour), wrong, []string{"warn unusable"}},
		{"another host", forADay("example.org", 8*time.Hour), nil, []string{"warn lacks_name"}},
		{"no chain", alone, nil, []string{"info lacks_issuer"}},
	} {
		v := &Situation{Now: now, Node: "node1", Console: webcert.Status{File: "/a", Host: "node1.example.org", Certificate: c.certificate, Refused: c.refused}}
		var got []string
		for _, p := range v.consoleProblems() {
			got = append(got, p.Severity+" "+strings.TrimPrefix(p.Kind, "console_certificate_"))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}

	restarted := &Situation{Now: now, Node: "node1", Console: webcert.Status{File: "/a", Refused: wrong}}
	if id := consoleExpires.of("node1", ""); restarted.Sees(id) {
		t.Error("a restart with an expired certificate ends the problem")
	} else {
		restarted.Console.Certificate = alone
		if !restarted.Sees(id) {
			t.Error("a renewal does not end the problem")
		}
	}
}
