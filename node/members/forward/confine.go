package forward

import (
	"html/template"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// A Confinement makes HTML from another node safe to show within this node's console. The other node may be compromised, and the browser
// shows its page with the user's session on this node. So the page gets no scripts, styles or embedded content, and its forms can be
// sent only to the node that it came from.
type Confinement struct {
	Prefix string                 // of the addresses that lead to that node: /on/NODE
	Base   *url.URL               // the page, as that node names it
	There  func(path string) bool // reports whether that node shows the page at an escaped path
	Icons  string                 // address of this node's icons
}

var (
	elements = strings.Fields(`a abbr b br button caption code dd details div dl dt em fieldset figcaption figure footer form h2 h3 h4 header hr i input
		kbd label legend li mark meter nav noscript ol optgroup option p pre progress section select small span strong summary table tbody td textarea tfoot th
		thead time tr ul`)

	// attributes neither name an address nor run anything. Those that begin with aria- are allowed too. "form" cannot name a form of
	// the frame, because those have no ID.
	attributes = strings.Fields(`accept autocapitalize checked class colspan datetime disabled download enctype for form formnovalidate hidden id
		inputmode label max maxlength method min minlength multiple name open pattern placeholder readonly required role rows rowspan scope selected
		spellcheck step tabindex title type value data-label data-max-certificates data-still data-text data-transport data-1p-ignore data-bwignore data-lpignore`)

	ariaName = regexp.MustCompile(`^aria-[a-z]+$`)
	iconName = regexp.MustCompile(`#[a-z0-9-]+$`)

	// containedFile matches a link that contains a file of which the node keeps no copy. Browsers only save this type, as they do each
	// download from another node.
	containedFile = regexp.MustCompile(`^data:application/octet-stream;base64,[A-Za-z0-9+/]*={0,2}$`)
)

// HTML returns the allowed markup of a block of a page.
func (c Confinement) HTML(block string) template.HTML {
	root := &html.Node{Type: html.ElementNode, Data: "div", DataAtom: atom.Div}
	nodes, err := html.ParseFragmentWithOptions(strings.NewReader(block), root, html.ParseOptionEnableScripting(false))
	if err != nil {
		return "<p>This part of the page cannot be shown.</p>"
	}
	var b strings.Builder
	for _, n := range nodes {
		c.write(&b, n)
	}
	return template.HTML(b.String())
}

// write rebuilds the markup, so that nothing of the input reaches the browser unescaped.
func (c Confinement) write(b *strings.Builder, n *html.Node) {
	switch {
	case n.Type == html.TextNode:
		b.WriteString(html.EscapeString(n.Data))
	case n.Type != html.ElementNode:
	case n.DataAtom == atom.Svg:
		c.writeIcon(b, n)
	case n.Namespace == "" && slices.Contains(elements, n.Data):
		b.WriteString("<" + n.Data)
		for _, a := range n.Attr {
			if value, ok := c.attribute(n, a); ok {
				b.WriteString(" " + a.Key + `="` + html.EscapeString(value) + `"`)
			}
		}

		b.WriteString(completion(n) + ">")
		if n.DataAtom == atom.Input || n.DataAtom == atom.Br || n.DataAtom == atom.Hr {
			return
		}
		if n.DataAtom == atom.Pre || n.DataAtom == atom.Textarea {
			b.WriteString("\n") // browsers drop the first
		}

		for child := range n.ChildNodes() {
			c.write(b, child)
		}
		b.WriteString("</" + n.Data + ">")
	}
}

// completion returns the attribute that keeps browsers from filling in a field. No page of another node asks for the login password, and
// an older or compromised node must not get it from the password manager.
func completion(n *html.Node) string {
	isPassword := func(a html.Attribute) bool { return a.Key == "type" && strings.EqualFold(a.Val, "password") }
	switch {
	case n.DataAtom != atom.Input && n.DataAtom != atom.Textarea:
		return ""
	case slices.ContainsFunc(n.Attr, isPassword):
		return ` autocomplete="new-password"`
	case slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == "autocomplete" }):
		return ` autocomplete="off"`
	}
	return ""
}

// writeIcon renders this node's icon of the same name. Other graphics are left out.
func (c Confinement) writeIcon(b *strings.Builder, svg *html.Node) {
	if use := svg.FirstChild; use != nil && use.Data == "use" && len(use.Attr) == 1 {
		if name := iconName.FindString(use.Attr[0].Val); name != "" {
			b.WriteString(`<svg class="i" aria-hidden="true" focusable="false"><use href="` + c.Icons + name + `"/></svg>`)
		}
	}
}

// attribute returns the value that an attribute gets, and reports whether it stays.
func (c Confinement) attribute(n *html.Node, a html.Attribute) (string, bool) {
	switch a.Key {
	case "href":
		link := a.Val
		if !containedFile.MatchString(link) {
			link = c.Link(link)
		}
		return link, link != "" && n.DataAtom == atom.A
	case "action", "formaction":
		return c.action(a.Val), true
	}
	return a.Val, slices.Contains(attributes, a.Key) || ariaName.MatchString(a.Key)
}

// Link returns where a link of that node leads: to its page if it shows one there, and otherwise to the page of this node.
// It is empty for an address outside the console.
func (c Confinement) Link(ref string) string {
	if strings.HasPrefix(ref, "#") {
		return ref
	}
	u := c.resolve(ref)
	switch {
	case u == nil:
		return ""
	case c.There(u.EscapedPath()):
		return c.Prefix + u.String()
	}
	return u.String()
}

// action returns an address below Prefix, whatever ref is.
func (c Confinement) action(ref string) string {
	u := c.resolve(ref)
	switch {
	case u == nil:
		return c.Prefix + "/"
	case strings.HasPrefix(u.EscapedPath(), c.Prefix+"/"):
		return u.String()
	}
	return c.Prefix + u.String()
}

// resolve returns ref as an absolute path that browsers read the same way, or nil.
func (c Confinement) resolve(ref string) *url.URL {
	u, err := url.Parse(ref)
	if err != nil || u.Scheme != "" || u.Host != "" || u.User != nil {
		return nil
	}

	u = c.Base.ResolveReference(u)
	path := u.EscapedPath()
	if !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") {
		return nil
	}

	for segment := range strings.SplitSeq(path, "/") {
		if plain, _ := url.PathUnescape(segment); plain == "." || plain == ".." { // browsers resolve %2e%2e too
			return nil
		}
	}
	return &url.URL{Path: u.Path, RawPath: u.RawPath, RawQuery: u.RawQuery, Fragment: u.Fragment}
}
