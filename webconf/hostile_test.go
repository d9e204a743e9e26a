package webconf

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// sesame is in every code and password that is sent here. No answer and no log may have it.
const sesame = "sesame-4711"

// Who asks for every route, after somebody without a session.
var hostileRoles = []struct {
	name  string
	roles []model.RoleGrant
}{
	{"so", []model.RoleGrant{{Role: model.SecurityOfficer}}},
	{"co", []model.RoleGrant{{Role: model.CryptoOfficer}}},
	{"auditor", []model.RoleGrant{{Role: model.Auditor}}},
}

// pathValues are what stands in the place of a path's parameters where a request is good.
var pathValues = map[string]string{":label": "payments", ":name": "victim", ":node": "node1", ":trusting": "node1", ":trusted": "node1",
	":seq": "1", ":factor": model.FactorTOTP, ":act": "slot.create", ":package": strings.Repeat("a", 32)}

// goodForm has every field that some form has, with what people may enter there.
func goodForm() url.Values {
	v := url.Values{}
	for field, value := range map[string]string{
		"name": "victim", "full_name": "Vic Tim", "label": "fresh", "slot": "payments", "slots": "payments", "mode": model.Generated,
		"node": "node1", "nodes": "node1",
		"to": "node2", "trusting": "node1", "trusted": "node2", "role": model.Auditor, "kind": model.RestartNone, "days": "30", "hours": "1",
		"needs": "1", "threshold": "2",
		"holder": testAccount, "act": "slot.create", "module": "softhsm", "serial": "1", "sync": "off", "reason": "because", "confirm": "payments",
		"what": "codes", "which": "all",
		"theme": "dark", "next": "/slots", "version": "0", "lease": "x", "id": "x", "step": "1", "take": "all", "address": "127.0.0.1:1",
		"key":  strings.Repeat("ab", 32),
		"from": "1", "last": "10", "by": "hand", "hash": strings.Repeat("ab", 32), "certificate": "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
	} {
		v.Set(field, value)
	}
	for _, secret := range []string{"password", "old", "new", "again", "code", "present", "passphrase", "answer", slotpages.CodePrefix + "cGF5bWVudHM"} {
		v.Set(secret, "open "+sesame+" please")
	}
	return v
}

// goodQuery has every parameter that some page takes.
func goodQuery() url.Values {
	return url.Values{"page": {"1"}, "before": {"5"}, "slot": {"payments"}, "node": {"node1"}, "nodes": {"node1"}, "show": {"all"}, "text": {"a"},
		"state": {"x"}, "still": {"1"},
		"limit": {"5"}, "wait": {"0"}, "label": {"x"}, "module": {"softhsm"}, "serial": {"1"}, "id": {"x"}, "kid": {"x"}, "to": {"node1"}, "turn": {"1"},
		"stolen": {"x"}, "again": {"x"}, "next": {"/"}}
}

// garbled has what no field expects in each field; secrets stay to be found.
func garbled(v url.Values, with string) string {
	for field, value := range v {
		if strings.Contains(value[0], sesame) {
			v.Set(field, sesame+with)
		} else {
			v.Set(field, with)
		}
	}
	return v.Encode()
}

// A hostileCase is a way to ask for something wrongly, or rightly.
type hostileCase struct {
	name  string
	param string // in the place of a path's parameters; "": those of pathValues
	query string
	form  string
	json  string
}

func hostileCases(limit int64) []hostileCase {
	long := strings.Repeat("9", 3000)
	return []hostileCase{
		{name: "missing", param: "nothing"},
		{name: "unreadable", param: "%25zz", query: "page=%zz&before=%zz", form: "label=%zz", json: `{"slot": `},
		{name: "control characters", param: "%00%FF%0D%0A", query: garbled(goodQuery(), "\x00\xff\r\n"),
			form: garbled(goodForm(), "\x00\xff\r\nSet-Cookie: a=b"), json: "\"\x00\xff\""},
		{name: "markup", param: "%3Cscript%3E%2F..%2F", query: garbled(goodQuery(), "<script>'\"/../"),
			form: garbled(goodForm(), "<script>'\"/../"), json: `[{"a":[]}]`},
		{name: "numbers", param: "-1", query: garbled(goodQuery(), "-9223372036854775809"), form: garbled(goodForm(), "-9223372036854775809"), json: "-1e999"},
		{name: "long", param: long, query: "page=" + long + "&slot=" + long, form: "name=" + long + "&label=" + long + "&slot=" + long + "&reason=" + long,
			json: strings.Repeat("[", 20_000)},
		{name: "oversized", form: "label=" + strings.Repeat("x", int(limit)), json: `{"slot":"` + strings.Repeat("x", int(limit)) + `"}`},
		{name: "good", query: goodQuery().Encode(), form: goodForm().Encode(), json: "{}"},
	}
}

var parameter = regexp.MustCompile(`:[a-z]+`)

// address is where a route is asked for.
func (h hostileCase) address(path string) string {
	return parameter.ReplaceAllStringFunc(path, func(p string) string {
		switch {
		case h.param != "":
			return h.param
		case pathValues[p] != "":
			return pathValues[p]
		}
		return "x"
	}) + "?" + h.query
}

// cookieOf is the session of somebody who has these roles, whatever was done to their account before.
func (a *appliance) cookieOf(t testing.TB, name string, roles []model.RoleGrant) string {
	t.Helper()
	if now, ok := a.State().Accounts[name]; !ok || now.Disabled || now.MustChange {
		if ok {
			if _, err := a.Cluster.Apply(t.Context(), &commands.RemoveAccount{Name: name}, root); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := a.Cluster.Apply(t.Context(), &commands.PutAccount{Name: name, Roles: roles, Hash: weakHash(), New: true}, root); err != nil {
			t.Fatal(err)
		}
	}
	r, w := httptest.NewRequest(get, "/", nil), httptest.NewRecorder()
	session, err := a.web.console.Sessions.Open(r)
	if err == nil {
		err = session.Replace(w, r, authn.Login{Account: name}.Renewed(a.State().Accounts[name]))
	}
	if err != nil {
		t.Fatal(err)
	}
	cookie := w.Result().Cookies()[0]
	return cookie.Name + "=" + cookie.Value
}

// hostile asks for a route, and looks at what nobody may ever get back.
func hostile(t *testing.T, h http.Handler, r base.Route, c hostileCase, kind, body, cookie string) int {
	t.Helper()
	if r.Body == 0 {
		body = ""
	}
	q := httptest.NewRequestWithContext(t.Context(), r.Method, c.address(r.Path), strings.NewReader(body))
	q.Header.Set("Content-Type", kind)
	q.Header.Set("Cookie", cookie)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, q)
	text := w.Body.String()
	if w.Code >= http.StatusInternalServerError {
		t.Errorf("%s %s, %s: %d %.300s", r.Method, r.Path, c.name, w.Code, reply{body: text}.text())
	}
	for _, never := range []string{sesame, testPassword, "$argon2", "goroutine ", ".go:"} {
		if strings.Contains(text, never) || strings.Contains(w.Header().Get("Location"), never) {
			t.Errorf("%s %s, %s: %q is in the answer", r.Method, r.Path, c.name, never)
		}
	}
	return w.Code
}

// TestHostile asks for every route of the table, as people with each role, rightly and wrongly. Nobody gets an internal
// error, a trace or a code back. What is too large is refused, and who may not use a route is told so whatever they send.
// The first who may use it sends all there is; the others one of each kind.
func TestHostile(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "payments", model.Generated)
	a.cookieOf(t, "so", hostileRoles[0].roles)
	console := a.web.Handler()
	for _, r := range consoleRoutes() {
		if r.Path == "/coverage/events" { // does not end
			continue
		}
		limit := r.Body
		if limit >= base.MaxUpload { // see TestSizeOfUpload
			limit = base.MaxKeyList
		}
		all := hostileCases(limit)
		wrong := slices.DeleteFunc(slices.Clone(all), func(c hostileCase) bool { return c.name != "markup" && c.name != "oversized" })
		few := slices.DeleteFunc(slices.Clone(all), func(c hostileCase) bool {
			return c.name == "unreadable" || c.name == "control characters" || c.name == "numbers" || c.name == "long"
		})
		for _, c := range wrong {
			if code := hostile(t, console, r, c, formType, c.form, ""); r.Permission != base.Public && code != http.StatusSeeOther {
				t.Errorf("%s %s, %s: %d without a session", r.Method, r.Path, c.name, code)
			}
		}
		cases := all
		for _, who := range hostileRoles {
			actor := model.Actor{Kind: model.ByAccount, Name: who.name}
			a.cookieOf(t, who.name, who.roles)
			if r.Permission != base.Public && r.Permission != base.LoggedIn && state.Authorize(a.State(), actor, a.Name(), r.Permission, model.AnySlot) != nil {
				for _, c := range wrong {
					if code := hostile(t, console, r, c, formType, c.form, a.cookieOf(t, who.name, who.roles)); code != http.StatusForbidden {
						t.Errorf("%s %s, %s: %d for %s, who may not", r.Method, r.Path, c.name, code, who.name)
					}
				}
				continue
			}
			for _, c := range cases {
				a.cookieOf(t, "victim", nil)
				code := hostile(t, console, r, c, formType, c.form, a.cookieOf(t, who.name, who.roles))
				c.tooLarge(t, r, code)
			}
			cases = few
		}
	}
	if log := a.log.String(); strings.Contains(log, sesame) || strings.Contains(log, "panic") {
		t.Error("a code or a panic is in the log")
	}
}

const formType = "application/x-www-form-urlencoded"

// tooLarge wants a body that is too large to be refused as that, by whoever reads it whole.
func (h hostileCase) tooLarge(t *testing.T, r base.Route, code int) {
	t.Helper()
	if h.name == "oversized" && r.ReadsForm() && code != http.StatusRequestEntityTooLarge {
		t.Errorf("%s %s: %d for what is too large", r.Method, r.Path, code)
	}
}

// TestHostileStart asks a node that belongs to no cluster, as a stranger and as who has its one-time code.
func TestHostileStart(t *testing.T) {
	t.Parallel()
	a, n := newAppliance(t, "node1")
	site, err := url.Parse(a.site.URL)
	if err != nil {
		t.Fatal(err)
	}
	started := withCode(t, a, n).client.Jar.Cookies(site)[0].String()
	for _, r := range startRoutes() {
		for _, c := range hostileCases(min(r.Body, base.MaxKeyList)) {
			if c.name == "good" { // or there would be a cluster
				continue
			}
			for cookie, may := range map[string]bool{"": r.Permission == base.Public, started: true} {
				code := hostile(t, a.web.Handler(), r, c, formType, c.form, cookie)
				if c.name == "oversized" && r.ReadsForm() && may != (code == http.StatusRequestEntityTooLarge) {
					t.Errorf("%s %s, %s: %d", r.Method, r.Path, c.name, code)
				}
			}
		}
	}
	if _, err := n.Member(); err == nil || strings.Contains(a.log.String(), sesame) {
		t.Errorf("the node is a member, or a code is in its log: %v", err)
	}
}

// FuzzRequest sends anything to any route, with every right. Answers are held to the same as in TestHostile.
func FuzzRequest(f *testing.F) {
	a := newCluster(f, 1)[0]
	a.administrator(f)
	a.slot(f, "payments", model.Generated)
	console := a.web.Handler()
	routes := slices.DeleteFunc(consoleRoutes(), func(r base.Route) bool { return r.Path == "/coverage/events" }) // does not end
	good := hostileCases(base.MaxForm)[7]
	upload := "--x\r\nContent-Disposition: form-data; name=\"package\"; filename=\"a\"\r\n\r\nkeyferry-sync-package/1\n{}\r\n--x--\r\n"
	for i, r := range routes {
		switch {
		case r.Body == base.MaxUpload:
			f.Add(uint16(i), "", "", "multipart/form-data; boundary=x", upload)
		case i%20 == 0:
			f.Add(uint16(i), "", good.query, formType, good.form)
		}
	}
	f.Fuzz(func(t *testing.T, i uint16, param, query, kind, body string) {
		hostile(t, console, routes[int(i)%len(routes)], hostileCase{name: "fuzzed", param: url.PathEscape(param), query: unsendable.ReplaceAllString(query, "")},
			kind, body, a.cookieOf(t, testAccount, everything))
	})
}

// unsendable is what no client gets into an address.
var unsendable = regexp.MustCompile(`[\x00-\x20\x7f#]`)

var everything = []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer}}
