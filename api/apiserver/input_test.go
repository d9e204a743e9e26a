package apiserver

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
)

// secret stands for a code in a request. No response and no log may repeat it.
const secret = "SESAME"

// checkSafe fails if a response is an internal error or reveals something.
func checkSafe(t testing.TB, what string, w *httptest.ResponseRecorder) {
	t.Helper()
	if w.Code >= http.StatusInternalServerError || (w.Code >= http.StatusBadRequest && errorOf(w).Code == "") {
		t.Errorf("%s: %d %.300s", what, w.Code, w.Body)
	}
	for _, never := range []string{secret, "$argon2", "goroutine ", ".go:"} {
		if strings.Contains(w.Body.String(), never) {
			t.Errorf("%s: the response contains %q", what, never)
		}
	}
}

func (f *fixture) testDecoding(t *testing.T) {
	_, token := f.token(t, "admin", "decoding", time.Hour)
	c := caller{handler: f.server.NetworkHandler(), token: token}
	for _, test := range []struct{ path, body, want string }{
		{"/slots/payments/rotation", "\ufeff{\"days\": 30}\r\n", ""},
		{"/slots/payments/rotation", "{\x00}\x00", "convert it to UTF-8"},
		{"/slots/payments/keys", "{\"label\": \"Schl\xfcssel\"}", "convert it to UTF-8"},
		{"/slots/payments/rotation", `{"days": 30,}`, "at byte 13"},
		{"/slots/payments/rotation", `{"days": "30"}`, `"days" of the JSON body must be an integer`},
		{"/slots/payments/rotation", `{"dais": 30}`, "unknown field"},
		{"/slots/payments/keys", `{"label": 1}`, `"label" of the JSON body must be a string`},
		{"/slots/payments/activate", `{"code": "hunter2!x"}`, `"code" of the JSON body must be a string in base64`},
		{"/slots/payments/activate", `{"code": "6ubv5et57qal"}`, "was not tried"},
		{"/activate", `{"codes": [{"slot": "payments", "code": "aHVudGVyMiF4Cg=="}]}`, "without a line break"},
		{"/slots", `{"label": "new", "mode": "manual", "code": "6ubv5et57qal6ubv"}`, "encode it in base64"},
		{"/audit/export", `{"since": "yesterday"}`, "is not like"},
		{"/nothing", `{}`, "no such operation"},
	} {
		w := c.send(t, http.MethodPost, test.path, strings.NewReader(test.body), "Content-Type", api.JSON)
		if got := errorOf(w).Message; !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s with %q: %d %s, want %q", test.path, test.body, w.Code, got, test.want)
		}
	}
}

// A countingReader is an endless body that starts like JSON.
type countingReader struct{ n int64 }

func (r *countingReader) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = '['
	}
	r.n += int64(len(p))
	return len(p), nil
}

// testBadBodies sends each operation that takes a body what it must refuse. Nothing may change.
func (f *fixture) testBadBodies(t *testing.T) {
	_, token := f.token(t, "admin", "bodies", time.Hour)
	for _, op := range api.Operations() {
		if op.Consumes == "" {
			continue
		}

		c := caller{handler: f.server.NetworkHandler(), token: token}
		if op.Reach == api.SocketOnly {
			c = caller{handler: f.server.SocketHandler()}
		}

		send := func(name string, body io.Reader, header ...string) int {
			began := time.Now()
			w := c.send(t, op.Method, target(t, op), body, append(header, "Content-Type", op.Consumes)...)
			checkSafe(t, op.Name+", "+name, w)
			if took := time.Since(began); w.Code < http.StatusBadRequest || took > 5*time.Second {
				t.Errorf("%s, %s: %d after %v", op.Name, name, w.Code, took)
			}
			return w.Code
		}

		bodies := map[string]string{
			"truncated": `{"code": "` + secret, "two values": `{} {}`, "not JSON": "code=" + secret, "binary": "\x00\xff" + secret,
			"nested arrays":  strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000),
			"nested objects": strings.Repeat(`{"a":`, 10_500) + "1" + strings.Repeat("}", 10_500),
		}

		if !op.Lenient {
			bodies["unknown field"] = `{"` + secret + `": 1}`
			bodies["a string"] = `"` + secret + `"`
			bodies["an array"] = `[]`
		}

		for name, body := range bodies {
			send(name, strings.NewReader(body))
		}

		// A body that announces its size is not read at all, and any other only up to the limit.
		var endless countingReader
		announced := caller{token: c.token, handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.ContentLength = op.MaxBody + 1
			c.handler.ServeHTTP(w, r)
		})}
		if w := announced.send(t, op.Method, target(t, op), &endless); w.Code != http.StatusRequestEntityTooLarge || endless.n > 0 {
			t.Errorf("%s, too large: %d after %d bytes", op.Name, w.Code, endless.n)
		}
		if op.Consumes == api.JSON {
			if status := send("endless", &endless); status != http.StatusRequestEntityTooLarge || endless.n > op.MaxBody+1 {
				t.Errorf("%s, endless: %d after %d bytes", op.Name, status, endless.n)
			}
		}
	}
}

// withValue returns the path of an operation, with a value in each parameter of the path and the query.
func withValue(op *api.Operation, value string) string {
	path := op.Path
	query := url.Values{}
	for _, p := range op.Params {
		if p.InPath {
			path = strings.Replace(path, ":"+p.Name, url.PathEscape(value), 1)
		} else {
			query.Set(p.Name, value)
		}
	}
	return path + "?" + query.Encode()
}

func (f *fixture) testBadParameters(t *testing.T) {
	c := caller{handler: f.server.SocketHandler()}
	for _, op := range api.Operations() {
		if len(op.Params) == 0 {
			continue
		}
		for _, value := range []string{"nothing", "%zz", "\x00\xff\r\n", "<script>/../", "-9223372036854775809", strings.Repeat("9", 3000)} {
			checkSafe(t, op.Name+" with "+url.PathEscape(value[:min(len(value), 20)]), c.send(t, op.Method, withValue(op, value), nil))
		}
	}
}

// FuzzRequest sends anything to any operation, with all roles.
func FuzzRequest(fuzz *testing.F) {
	f := newFixture(fuzz)
	operations := slices.DeleteFunc(api.Operations(), func(op *api.Operation) bool { return op.Reach != api.Network })
	for i := 0; i < len(operations); i += 20 {
		fuzz.Add(uint16(i), "x", "{}")
	}
	_, token := f.token(fuzz, "admin", "fuzz", 24*time.Hour)
	c := caller{handler: f.server.NetworkHandler(), token: token}
	fuzz.Fuzz(func(t *testing.T, i uint16, value, body string) {
		op := operations[int(i)%len(operations)]
		if !strings.Contains(value+body, secret) {
			checkSafe(t, op.Name, c.send(t, op.Method, withValue(op, value), strings.NewReader(body), "Content-Type", op.Consumes))
		}
	})
}
