package access

import (
	"reflect"
	"testing"
)

func TestRedact(t *testing.T) {
	h := Hidden{Labels: []string{"ca", "ca 2"}}
	for text, want := range map[string]string{
		`slot "ca" and slot/ca.`:     `slot "(isolated)" and slot/(isolated).`,
		"ca 2, ca":                   "(isolated), (isolated)",
		"local cache of sub-ca, ca2": "local cache of sub-ca, ca2",
		"":                           "",
	} {
		if got := h.Redact(text); got != want || h.Mentions(text) != (text != want) {
			t.Errorf("%q becomes %q, want %q", text, got, want)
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
		list := []item{{Slot: "a"}, {Slot: "ca"}, {Slot: "b", Error: "ca is closed"}}
		return answer{base{[]string{"a", "ca"}}, list, map[string]*item{"1": &list[0], "2": &list[1]}, list[:2], []own{{"ca"}, {"a"}}, &answer{List: list[1:2]}}
	}

	want := answer{base{[]string{"a"}}, []item{{Slot: "a"}, {Slot: "b", Error: "(isolated) is closed"}}, map[string]*item{"1": {Slot: "a"}},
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
