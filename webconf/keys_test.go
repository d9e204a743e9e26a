package webconf

import (
	"fmt"
	"html"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/certpages"
	"github.com/keyferry/keyferry/webconf/internal/daemonpages"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// asking is the request for a page of a list.
func asking(f situation.KeyFilter, sort string, number int) keypages.KeyRequest {
	list, _ := listing.Parse("/keys", url.Values{"sort": {sort}, "page": {fmt.Sprint(number)}})
	return keypages.KeyRequest{Filter: f, Sort: sort, List: list, May: pagetest.MayAll}
}

func byNode(r keypages.KeyRequest) keypages.KeyRequest {
	r.ByNode = true
	return r
}

func matrixOf(v *situation.Situation) base.Page {
	return keypages.NewKeysPage(v, byNode(asking(situation.KeyFilter{}, "", 1)))
}

// keyListPages are the lists of keys and certificates, and the search.
func keyListPages(v *situation.Situation, text string) (list []base.Page) {
	v = pagetest.Certified(v, text)
	if len(v.Coverage) > 1 {
		v.Coverage[1].Stays = true
		v.Coverage[1].Alone = true
	}
	all := asking(situation.KeyFilter{}, "", 1)
	none := asking(situation.KeyFilter{Slot: "Slot01", Show: situation.ShowGaps, Node: "node2", Text: text + "!"}, "-key", 2)
	list = []base.Page{
		keypages.NewKeysPage(v, all),
		keypages.NewKeysPage(v, none),
		keypages.NewKeysPage(v, byNode(all)),
		keypages.NewKeysPage(v, byNode(none)),
		certpages.NewCertificatesPage(v, certpages.CertificatesRequest{}),
		certpages.NewCertificatesPage(v, certpages.CertificatesRequest{Filter: register.Filter{Text: text, Days: 12}}),
		keylessPage(v, text, 2),
	}
	for _, q := range []string{text, "node", "", "nothing at all", strings.Repeat("x", 2000)} {
		list = append(list, daemonpages.NewSearchPage(v, query.Parse(q), pagetest.MayAll))
	}
	return list
}

// TestKeyList: filters, orders and pages.
func TestKeyList(t *testing.T) {
	v := pagetest.Certified(pagetest.PlainSituation(3, 5, 250), "Server")
	v.Coverage[7].Nodes["node2"], v.Coverage[8].Nodes["node3"] = coverage.Missing, coverage.Unknown
	fingerprint := strings.ToUpper(strings.TrimSuffix(regexp.MustCompile("..").ReplaceAllString(v.Coverage[10].Key.Fingerprint, "$0:"), ":"))
	text := func(text string) situation.KeyFilter { return situation.KeyFilter{Text: text} }
	for _, c := range []struct {
		filter            situation.KeyFilter
		sort              string
		page, total, rows int
		first             string
	}{
		{text(""), "", 0, 250, 100, "key-001"},
		{text(""), "", 3, 250, 50, "key-201"},
		{text(""), "", 99, 250, 50, "key-201"},
		{text(""), "-key", 1, 250, 100, "key-250"},
		{text(""), "copies", 1, 250, 100, "key-008"}, {text(""), "certificate", 1, 250, 100, "key-005"}, {text(""), "-certificate", 1, 250, 100, "key-004"},
		{situation.KeyFilter{Slot: "Slot02"}, "", 1, 50, 50, "key-002"}, {situation.KeyFilter{Show: "missing"}, "", 1, 1, 1, "key-008"},
		{text("KEY-008"), "", 1, 1, 1, "key-008"},
		{text(fingerprint), "", 1, 1, 1, "key-011"},
		{text(strings.ReplaceAll(fingerprint, ":", " ")), "", 1, 1, 1, "key-011"},
		{text("serial=0A1B16"), "", 1, 1, 1, "key-022"}, {text("subject=O = Example, CN = Server 122"), "", 1, 1, 1, "key-122"},
		{text("pkcs11:token=Slot03;object=key%2D003;id=%C0%FF%EE%02?pin-value=1234"), "", 1, 1, 1, "key-003"},
		{text("pkcs11:object=key-003;id=%01"), "", 1, 0, 0, ""}, {text("nothing"), "", 1, 0, 0, ""}, {text(",,"), "", 1, 0, 0, ""},
	} {
		got := keypages.NewKeysPage(v, asking(c.filter, c.sort, c.page)).Data.(keypages.KeyTable)
		first := ""
		if len(got.Rows) > 0 {
			first = got.Rows[0].Key.Label
		}
		if got.Total != c.total || len(got.Rows) != c.rows || first != c.first {
			t.Errorf("%+v: %d keys, %d rows, the first is %q", c, got.Total, len(got.Rows), first)
		}
	}

	for show, want := range map[string]int{"": 250, "due": 100, "needed": 50, "unknown": 50, "keyless": 0} {
		if got := len(register.Of(v).Select(register.Filter{Show: show})); got != want {
			t.Errorf("%d certificates are %q, want %d", got, show, want)
		}
	}
}

// TestCopies: only a key that every node has shown is green.
func TestCopies(t *testing.T) {
	v := pagetest.PlainSituation(3, 1, 1)
	for p, want := range map[coverage.Presence]string{
		coverage.Present:  "ok 3 of 3 []",
		coverage.LeftOut:  "ok 2 of 2 []",
		coverage.Unknown:  "mute 2 of 3 [Unknown: node2]",
		coverage.SlotDown: "mute 2 of 3 [Slot closed: node2]",
		coverage.Missing:  "bad 2 of 3 [Missing: node2]", coverage.Incomplete: "bad 2 of 3 [Incomplete: node2]", coverage.Removed: "bad 2 of 3 [Removed here: node2]",
	} {
		k := v.Coverage[0]
		k.Nodes = maps.Clone(k.Nodes)
		k.Nodes["node2"] = p
		if c := keylist.CopiesOf(v, &k); fmt.Sprint(c.Mark.Tone, " ", c.Mark.Word, " ", c.Lacks) != want {
			t.Errorf("%s: %+v, want %s", p, c, want)
		}
	}
}

// TestSingleCopy: the only copy is not green, also in a cluster of one node.
func TestSingleCopy(t *testing.T) {
	v := pagetest.PlainSituation(1, 1, 1)
	if m := keylist.CopiesOf(v, &v.Coverage[0]).Mark; m.Word != "1 of 1" || m.Tone == "ok" {
		t.Errorf("%+v", m)
	}
}

// TestUnreadCertificates: each is counted for a node that can read it now, or for none.
func TestUnreadCertificates(t *testing.T) {
	v := pagetest.Certified(pagetest.PlainSituation(3, 1, 10), "Server")
	for _, c := range []struct{ offline, want string }{{"node1", "{2 [{node2 2}] 0}"}, {"node2", "{2 [{node3 2}] 0}"}, {"node3", "{2 [] 2}"}} {
		delete(v.Seen, c.offline)
		if got := fmt.Sprint(keylist.UnreadIn(v, register.Of(v), "")); got != c.want {
			t.Errorf("without %s: %s, want %s", c.offline, got, c.want)
		}
	}
}

// TestKeyPages follows a root key from its creation to a second node, and an intermediate CA from its request to its certificate.
func TestKeyPages(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	one := nodes[0]
	two := nodes[1]
	one.administrator(t)
	one.slot(t, "Root CA", model.Manual)
	two.slot(t, "Root CA", model.Manual)
	two.slot(t, "Issuing", model.Generated)

	b := one.loggedIn(t)
	shows := func(path string, texts ...string) {
		t.Helper()
		var page string
		defer func() {
			if t.Failed() {
				t.Log(page)
			}
		}()
		eventually(t, fmt.Sprint(path, " shows ", texts), func() bool {
			page = b.get(path).text()
			return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(page, text) })
		})
	}

	shows("/new-key", "Root CA", "Create key in Issuing Active on node2")
	if to := b.get("/slots/Issuing/new-key").location(); to != paths.On("node2", "/slots/Issuing/new-key") {
		t.Errorf("the form of a slot of node2 is at %q", to)
	}

	for _, form := range []string{"/new-key", "/import-key"} {
		there := paths.On("node2", "/slots/Issuing"+form)
		if before, _, _ := strings.Cut(b.get(form).body, `name="label"`); !strings.Contains(before, `href="`+there+`"`) {
			t.Errorf("%s has no link to node2 at its choice of slots", form)
		}
		if to := b.get(form + "?slot=Issuing").location(); to != there {
			t.Errorf("%s for a slot of node2 is at %q", form, to)
		}
	}

	b.post("/new-key", "label", "root").wants(t, http.StatusUnprocessableEntity, "Choose a slot.")
	const label = `root; "Süd" 100%`
	rootCA := b.post("/new-key", "slot", "Root CA", "label", label, "certificate", "yes").location()
	key := strings.TrimSuffix(rootCA, "/certificate")
	shows("/keys", "Certificate needed", "1 of 2", "Missing: node2", "In no backup")
	b.post(rootCA, "use", "ca", "signer", "self", "common_name", "Example Root", "days", "3650").wants(t, http.StatusSeeOther)
	shows("/certificates", "CN=Example Root")

	uri := html.UnescapeString(regexp.MustCompile(`pkcs11:[^<]*`).FindString(b.get(key).body))
	p11tool := exec.CommandContext(t.Context(), hsmtest.Tool(t, "p11tool"), "--provider", hsmtest.SoftHSMLibrary(t), "--login", "--test-sign", uri)
	p11tool.Env = append(os.Environ(), "SOFTHSM2_CONF="+one.soft.Env["SOFTHSM2_CONF"], "GNUTLS_PIN="+testCode)
	if out, err := p11tool.CombinedOutput(); err != nil || !strings.Contains(uri, "token=Root%20CA;object=root%3B%20%22S%C3%BCd%22%20100%25;id=%") {
		t.Errorf("p11tool with %s: %v\n%s", uri, err, out)
	}
	found := b.get("/search?q=" + url.QueryEscape(uri+"?pin-value=secret"))
	b.follow(found).has(t, `href="`+key+`"`)
	if strings.Contains(found.location(), "secret") {
		t.Errorf("the PIN stays in the address %s", found.location())
	}

	issuing := b.post(paths.On("node2", "/slots/Issuing/new-key"), "label", "issuing", "certificate", "yes").location()
	request := b.post(issuing+"/request.csr", "use", "ca", "common_name", "Example Issuing").body
	shows("/certificates?show=needed", "issuing")
	signed := b.post(rootCA+"/sign", "request", request, "use", "ca", "crl_urls", "none")
	form := regexp.MustCompile(`(?s)action="([^"]*/import)"><input type="hidden" name="text" value="([^"]*)"`).FindStringSubmatch(signed.body)
	if form == nil {
		t.Fatalf("the certificate cannot be imported from its page: %s", signed.text())
	}

	b.follow(b.post(form[1], "text", html.UnescapeString(form[2]))).wants(t, http.StatusOK, "The certificate was imported", "CN=Example Issuing")
	shows("/keys?slot=Issuing", "1 of 1", "No slot: node1", "Example Issuing")
	b.get("/keys").has(t, `href="`+strings.TrimPrefix(strings.TrimSuffix(issuing, "/certificate"), "/on/node2")+`"`)
	shows("/certificates?text=example+issuing", "CN=Example Issuing") // although node1 has no token in that slot
	if page := b.get("/certificates").text(); strings.Contains(page, "does not know") {
		t.Errorf("a certificate is not known: %s", page)
	}

	if err := one.Sync.SetPolicy(t.Context(), root, "Root CA", model.SyncPolicy{Mode: model.Automatic}, nil); err != nil {
		t.Fatal(err)
	}

	shows(key, "2 of 2", "First seen on node2", "Package from node1 imported on node2", "Key created on node1",
		"Certificate created on node1", "Certificate for CN=Example Issuing signed on node1")
	shows("/audit?text="+url.QueryEscape("Süd"), "1 key imported", "Package imported")
	plain := b.post("/new-key", "slot", "Root CA", "label", "plain").location()
	if err := one.Slots.Deactivate(t.Context(), root, "Root CA"); err != nil {
		t.Fatal(err)
	}

	shows("/keys?text=example+root", "1 of 2", "Slot closed: node1", "Example Root")
	b.get(key).has(t, `href="`+paths.On("node2", rootCA)+`"`)
	shows(key, "CN=Example Root", "is closed on node1.", "Sign certificate request", uri)
	shows(plain, "Without the label")
	if page := b.get(key).text(); strings.Contains(page, "Not known on") || strings.Contains(page, "activate it first") {
		t.Errorf("the page of a key in a closed slot: %s", page)
	}

	vera := one.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})
	for text, want := range map[string]string{
		"node2":                     paths.Node("node2"),
		"VERA":                      paths.Person("vera"),
		"issuing":                   paths.Slot("Issuing"),
		"smart card as a custodian": "/guides/smart-cards#use-a-smart-card-as-a-custodian",
		"download backup":           paths.Backups,
	} {
		if _, main, _ := strings.Cut(vera.get("/search?q="+url.QueryEscape(text)).body, `class="searching"`); !strings.Contains(main, `href="`+want+`"`) {
			t.Errorf("a search for %q does not find %s", text, want)
		}
	}
	b.get("/search?q=upload+package").wants(t, http.StatusOK, "Upload a key synchronization package")
	if page := vera.get("/search?q=upload+package").text() + vera.get("/keys").text(); strings.Contains(page, "Upload a key") ||
		strings.Contains(page, "Import key") {
		t.Errorf("an auditor is offered what they cannot do: %s", page)
	}
	b.get("/search?q="+strings.Repeat("x", 1001)).wants(t, http.StatusBadRequest, "1001 characters")
}

// BenchmarkKeyLists builds the lists of 100,000 keys, and searches these and as many audit entries.
func BenchmarkKeyLists(b *testing.B) {
	v := pagetest.Certified(pagetest.PlainSituation(3, 5, 100_000), "Server")
	for i := range 100_000 {
		v.State.Audit = append(v.State.Audit, model.Entry{
			Seq:    uint64(i),
			Time:   time.Now(),
			Node:   "node1",
			Actor:  root.Actor,
			Act:    "key.create",
			Object: "slot/Slot01",
			Result: model.Done,
			Detail: fmt.Sprintf("EC P-256 key \"key-%d\", ID c0ffee, on node/node1", i),
		})
	}

	var all situation.KeyFilter
	for name, build := range map[string]func() base.Page{
		"keys":      func() base.Page { return keypages.NewKeysPage(v, asking(all, "", 1)) },
		"by expiry": func() base.Page { return keypages.NewKeysPage(v, asking(all, "certificate", 1)) },
		"certificates": func() base.Page {
			return certpages.NewCertificatesPage(v, certpages.CertificatesRequest{List: asking(all, "expires", 1).List})
		},
		"search": func() base.Page { return daemonpages.NewSearchPage(v, query.Parse("nothing"), pagetest.MayAll) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				build()
			}
		})
	}
}
