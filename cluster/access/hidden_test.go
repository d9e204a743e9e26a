package access

import (
	"reflect"
	"testing"
)

func TestRedact(t *testing.T) {
	h := Hidden{Labels: []string{"ca", "ca 2"}, Objects: map[string]bool{"app/shop": true}}
	for text, want := range map[string]string{
		`slot "ca" and slot/ca.`:           `slot "(isolated)" and slot/(isolated).`,
		"Slots ca 2, web and ca are down":  "Slots (isolated), web and (isolated) are down",
		"crypto-officer of web, ca":        "crypto-officer of web, (isolated)",
		`run "keyferry slots activate ca"`: `run "keyferry slots activate (isolated)"`,
		`token ca has the label "ca"`:      `token (isolated) has the label "(isolated)"`,
		"open /run/codes/shop/ca":          "open /run/codes/(isolated)/(isolated)",
		"slots use module m: a.b, ca":      "slots use module m: a.b, (isolated)",
		"other slots (ca and web)":         "other slots ((isolated) and web)",
		"ca":                               "(isolated)",
		"application shop serves the shop": "application (isolated) serves the shop",
		"slot ca has no ca certificate":    "slot (isolated) has no ca certificate",
	} {
		if got := h.Redact(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}

	for _, text := range []string{"", "local cache of slot sub-ca, slot ca2", `the key "ca" of slot web is a ca key, so the ca signs`} {
		if got := h.Redact(text); got != text {
			t.Errorf("%q becomes %q", text, got)
		}
	}

	if h.NamesSlot("a new ca key") || !h.NamesSlot("a key of slot ca") {
		t.Error("NamesSlot does not tell a label from a word")
	}
}

type (
	item struct{ Slot, Error string }
	own  struct{ Label string }
	base struct{ Slots []string }

	answer struct {
		base
		List  []item
		ByID  map[string]*item
		Any   any
		Own   []own
		Inner *answer
	}
)

func (o own) Conceal(h Hidden) (own, bool) { return o, !h.Slot(o.Label) }

func TestFilter(t *testing.T) {
	h := Hidden{Labels: []string{"ca"}, Objects: map[string]bool{"app/x": true}}
	whole := func() answer {
		list := []item{{Slot: "a"}, {Slot: "ca"}, {Slot: "b", Error: "slot ca is closed"}}
		return answer{base{[]string{"a", "ca"}}, list, map[string]*item{"1": &list[0], "2": &list[1]}, list[:2], []own{{"ca"}, {"a"}}, &answer{List: list[1:2]}}
	}

	want := answer{base{[]string{"a"}}, []item{{Slot: "a"}, {Slot: "b", Error: "slot (isolated) is closed"}}, map[string]*item{"1": {Slot: "a"}},
		[]item{{Slot: "a"}}, []own{{"a"}}, &answer{List: []item{}}}
	v := whole()
	if got, shown := Filter(h, v); !shown || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if !reflect.DeepEqual(v, whole()) {
		t.Errorf("the original has changed: %+v", v)
	}

	for _, hidden := range []any{item{Slot: "ca"}, struct{ Header *item }{&item{Slot: "ca"}}, struct{ Object string }{"app/x"}} {
		if got, shown := Filter(h, hidden); shown || got != nil {
			t.Errorf("%+v is shown as %+v", hidden, got)
		}
	}
}
