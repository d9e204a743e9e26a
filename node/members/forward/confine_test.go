package forward

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

var confinement = Confinement{Prefix: "/on/node2", Base: &url.URL{Path: "/slots/a"}, Icons: "/static/1/icons.svg",
	There: func(path string) bool { return strings.HasPrefix(path, "/slots/") }}

var confined = map[string]string{
	`<p class="a" aria-label="b">1 &lt; 2<br></p>`: `<p class="a" aria-label="b">1 &lt; 2<br></p>`,
	"<textarea>\n\n&lt;/textarea></textarea>":      "<textarea>\n\n&lt;/textarea&gt;</textarea>",

	`<svg class="i"><use href="/static/2/icons.svg#ok"/></svg>`: `<svg class="i" aria-hidden="true" focusable="false"><use href="/static/1/icons.svg#ok"/></svg>`,

	`<input type="password" autocomplete="off">`:              `<input type="password" autocomplete="new-password">`,
	`<input autocomplete="current-password" type="PassWord">`: `<input type="PassWord" autocomplete="new-password">`,
	`<input autocomplete="username">`:                         `<input autocomplete="off">`,

	`<a href="/slots/a%2Fb?x=1#y">a</a>`:    `<a href="/on/node2/slots/a%2Fb?x=1#y">a</a>`,
	`<a href="?page=2">a</a>`:               `<a href="/on/node2/slots/a?page=2">a</a>`,
	`<a href="/people">a</a>`:               `<a href="/people">a</a>`,
	`<a href="#x">a</a>`:                    `<a href="#x">a</a>`,
	`<a href="javascript:x()">a</a>`:        `<a>a</a>`,
	`<a href=" java	script:x()">a</a>`:      `<a>a</a>`,
	`<a href="//other.example/">a</a>`:      `<a>a</a>`,
	`<a href="/.//other.example/">a</a>`:    `<a>a</a>`,
	`<a href="/\other.example/">a</a>`:      `<a href="/%5Cother.example/">a</a>`,
	`<a href="https://other.example">a</a>`: `<a>a</a>`,

	`<a href="data:application/octet-stream;base64,a&#43;/=" download="k.byok">a</a>`: `<a download="k.byok" href="data:application/octet-stream;base64,a+/=">a</a>`,
	`<a href="data:text/html;base64,YQ==" download>a</a>`:                             `<a download="">a</a>`,
	`<a href="data:application/octet-stream,a">a</a>`:                                 `<a>a</a>`,
	`<form action="data:application/octet-stream;base64,YQ=="></form>`:                `<form action="/on/node2/"></form>`,

	`<form action="/people/anna"></form>`:            `<form action="/on/node2/people/anna"></form>`,
	`<form action="/on/node2/slots/a"></form>`:       `<form action="/on/node2/slots/a"></form>`,
	`<form action="/on/node3/slots/a"></form>`:       `<form action="/on/node2/on/node3/slots/a"></form>`,
	`<form action="/on/node22/slots/a"></form>`:      `<form action="/on/node2/on/node22/slots/a"></form>`,
	`<form action="/on/node2/../../people"></form>`:  `<form action="/on/node2/people"></form>`,
	`<form action="/%2e%2E/.%2e/people"></form>`:     `<form action="/on/node2/"></form>`,
	`<form action="/..\..\people"></form>`:           `<form action="/on/node2/..%5C..%5Cpeople"></form>`,
	`<form action="https://other.example/"></form>`:  `<form action="/on/node2/"></form>`,
	`<button formaction="/logout" formtarget="x">a`:  `<button formaction="/on/node2/logout">a</button>`,
	`<p onclick="x()" style="color:red" data-live>a`: `<p>a</p>`,
	`<p aria-a"b="c" popover>a`:                      `<p>a</p>`,
	`</div></main><h1>a</h1><!-- b -->`:              ``,

	`<script src="/static/1/passkey.js"></script><style>a{}</style><link rel="stylesheet" href="/x">`: ``,
	`<base href="/"><meta http-equiv="refresh" content="0"><iframe src="/"></iframe><img src="/x">`:   ``,
	`<svg><a href="/x"><text>a</text></a></svg><math><mi><form action="/x"></form></mi></math>`:       ``,
	`<noscript><p title="</noscript><form action=/x>">`:                                               `<noscript><p title="&lt;/noscript&gt;&lt;form action=/x&gt;"></p></noscript>`,
}

func TestConfine(t *testing.T) {
	for in, want := range confined {
		if got := string(confinement.HTML(in)); got != want {
			t.Errorf("%s\n got %s\nwant %s", in, got, want)
		}
	}
}

// FuzzConfine reads the result as a browser does.
func FuzzConfine(f *testing.F) {
	for in := range confined {
		f.Add(in)
	}

	page := &url.URL{Scheme: "https", Host: "node1", Path: "/on/node2/slots/a"}
	f.Fuzz(func(t *testing.T, in string) {
		out := string(confinement.HTML(in))
		doc, err := html.Parse(strings.NewReader(out))
		if err != nil {
			t.Skip("nested too deeply")
		}

		for n := range doc.Descendants() {
			if n.Type == html.ElementNode && !slices.Contains(elements, n.Data) && !slices.Contains([]string{"html", "head", "body", "svg", "use"}, n.Data) {
				t.Fatalf("%s in %s", n.Data, out)
			}

			for _, a := range n.Attr {
				sends := strings.HasSuffix(a.Key, "action")
				if (!sends && a.Key != "href") || (!sends && (strings.HasPrefix(a.Val, "#") || containedFile.MatchString(a.Val))) {
					continue
				}
				ref, _, _ := strings.Cut(a.Val, "?")
				u, err := page.Parse(strings.NewReplacer(`\`, "/", "%2e", ".", "%2E", ".").Replace(ref))
				if err != nil || u.Host != page.Host || (sends && !strings.HasPrefix(u.EscapedPath(), "/on/node2/")) {
					t.Fatalf("%s=%q leads to %v", a.Key, a.Val, u)
				}
			}
		}
	})
}
