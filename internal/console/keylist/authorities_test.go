package keylist

import (
	"fmt"
	"testing"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/issuing"
)

func TestAuthorities(t *testing.T) {
	var list []Certificate
	for _, c := range [][3]string{ // key, name, issuer
		{"a", "sub", "root"}, {"b", "root", "root"}, {"c", "root", "root"}, {"d", "deep", "sub"}, {"e", "unsure", "root"},
		{"f", "foreign", "elsewhere"}, {"g", "x", "y"}, {"h", "y", "x"},
	} {
		list = append(list, Certificate{
			Key:   new(coverage.KeyCoverage),
			Brief: &issuing.Brief{Key: c[0], Serial: c[0], Name: c[1], CAName: c[1], Issuer: c[2], CA: true},
		})
	}

	s := &situation.Situation{State: &fsm.State{Issued: []fsm.IssuedCertificate{{Key: "c", Issuer: "root", Serial: "a", CA: true}}}}
	got := ""
	for _, a := range Authorities(s, list) {
		got += fmt.Sprint(a.Brief.Key, a.Depth, " ")
	}

	if want := "f0 b0 c0 a1 d2 e0 g0 h1 "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
