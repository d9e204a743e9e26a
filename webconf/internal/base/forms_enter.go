package base

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// Enter in a field presses the first button of its form, whatever that does. So the rendered page gets a hidden button before it, unless it
// is the main one. That button does the same as the main one, or is disabled if there is none, which makes browsers ignore Enter.

// A tag is a start tag of a rendered page.
type tag struct {
	html.Token
	offset int
}

func (t tag) attribute(key string) (value string, ok bool) {
	i := slices.IndexFunc(t.Attr, func(a html.Attribute) bool { return a.Key == key })
	if i < 0 {
		return "", false
	}
	return t.Attr[i].Val, true
}

func (t tag) has(key string) bool {
	_, ok := t.attribute(key)
	return ok
}

func (t tag) value(key string) string {
	value, _ := t.attribute(key)
	return value
}

func (t tag) hasClass(class string) bool {
	return slices.Contains(strings.Fields(t.value("class")), class)
}

func (t tag) submits() bool {
	return t.value("type") == "submit" || (t.Data == "button" && !t.has("type"))
}

// takesEnter reports whether Enter in this element sends its form.
func (t tag) takesEnter() bool {
	return t.Data == "select" || (t.Data == "input" && t.value("type") != "hidden")
}

// A renderedForm has what decides about Enter in one form.
type renderedForm struct {
	buttons  []tag // in the order of the page
	hasField bool
}

// mainButton returns the primary button or else the first that sends the form as it is. A button with its own address does something else,
// and one with a name makes a choice. A dangerous one must be pressed deliberately.
func (f *renderedForm) mainButton() (tag, bool) {
	i := slices.IndexFunc(f.buttons, func(b tag) bool { return b.hasClass("primary") })
	if i < 0 {
		i = slices.IndexFunc(f.buttons, func(b tag) bool { return !b.has("formaction") && !b.has("name") })
	}

	if i < 0 || f.buttons[i].hasClass("danger") {
		return tag{}, false
	}
	return f.buttons[i], true
}

// enterButton returns the hidden button that belongs before the first one, or "" if the form needs none.
func (f *renderedForm) enterButton() string {
	first := f.buttons[0]
	main, found := f.mainButton()
	if !f.hasField || (found && main.offset == first.offset) {
		return ""
	}

	attributes := []html.Attribute{{Key: "type", Val: "submit"}, {Key: "hidden"}}
	if form, ok := first.attribute("form"); ok {
		attributes = append(attributes, html.Attribute{Key: "form", Val: form})
	}
	if !found {
		attributes = append(attributes, html.Attribute{Key: "disabled"})
	}

	for _, key := range []string{"name", "value", "formaction", "formnovalidate", "disabled"} {
		if value, ok := main.attribute(key); ok {
			attributes = append(attributes, html.Attribute{Key: key, Val: value})
		}
	}
	return html.Token{Type: html.StartTagToken, Data: "input", Attr: attributes}.String()
}

// formsWithButtons returns the forms of a page in the order of their first buttons.
func formsWithButtons(page []byte) []*renderedForm {
	var list []*renderedForm
	var open *renderedForm
	byID := map[string]*renderedForm{}

	// A control can name its form, even one that comes later.
	named := func(id string) *renderedForm {
		if id != "" && byID[id] == nil {
			byID[id] = &renderedForm{}
		}
		return byID[id]
	}

	tokens := html.NewTokenizer(bytes.NewReader(page))
	end := 0
	for kind := tokens.Next(); kind != html.ErrorToken; kind = tokens.Next() {
		start := end
		end += len(tokens.Raw())
		if kind != html.StartTagToken && kind != html.EndTagToken {
			continue
		}

		t := tag{tokens.Token(), start}
		owner := cmp.Or(named(t.value("form")), open)
		switch {
		case t.Data == "form" && kind == html.StartTagToken:
			open = cmp.Or(named(t.value("id")), &renderedForm{})
		case t.Data == "form":
			open = nil
		case owner == nil || kind == html.EndTagToken:
		case t.submits():
			if len(owner.buttons) == 0 {
				list = append(list, owner)
			}
			owner.buttons = append(owner.buttons, t)
		case t.takesEnter():
			owner.hasField = true
		}
	}

	return list
}

// withEnterButtons returns a page on which Enter presses the main button of each form, or none.
func withEnterButtons(page []byte) []byte {
	for _, f := range slices.Backward(formsWithButtons(page)) { // backward, so that the offsets stay right
		page = slices.Insert(page, f.buttons[0].offset, []byte(f.enterButton())...)
	}
	return page
}
