package backups

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// standIn is a store in memory that stands in for a provider: answers may answer a request as that provider is documented or
// reported to, and returns true then. No provider's service is used.
func standIn(t *testing.T, answers func(http.ResponseWriter, *http.Request) bool) DestinationConfig {
	backend := s3mem.New()
	check(t, backend.CreateBucket("backups"))
	s3 := gofakes3.New(backend).Server()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !answers(w, r) {
			s3.ServeHTTP(w, r)
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return DestinationConfig{S3: server.URL + "/backups/pki", CredentialsFile: secret(t, "aws_access_key_id = ID\naws_secret_access_key = SECRET\n"),
		CAFile: secret(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))}
}

func refuse(w http.ResponseWriter, r *http.Request, status int, code, message string) bool {
	io.Copy(io.Discard, r.Body)
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
	return true
}

func TestStandInsForProviders(t *testing.T) {
	b, m := fixture(t)
	for name, c := range map[string]struct {
		answers func(http.ResponseWriter, *http.Request) bool
		keeps   bool
	}{
		"AWS with Object Lock": {keeps: true, answers: func(w http.ResponseWriter, r *http.Request) bool {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			sum := md5.Sum(body)
			return (r.Method == http.MethodDelete && refuse(w, r, 403, "AccessDenied", "Access Denied")) ||
				(r.Method == http.MethodPut && r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]) &&
					refuse(w, r, 400, "InvalidRequest", "a checksum is required"))
		}},
		"AWS with a key that lists only its prefix": {keeps: true, answers: func(w http.ResponseWriter, r *http.Request) bool {
			return r.Method == http.MethodHead && refuse(w, r, 403, "", "")
		}},
		"Backblaze B2": {answers: func(w http.ResponseWriter, r *http.Request) bool {
			return r.Header.Get("If-None-Match") != "" && refuse(w, r, 501, "NotImplemented", "a header is not implemented")
		}},
		"a store that calls the condition invalid": {answers: func(w http.ResponseWriter, r *http.Request) bool {
			return r.Header.Get("If-None-Match") != "" && refuse(w, r, 400, "InvalidArgument", "Unsupported header 'If-None-Match'")
		}},
		"a store that ignores the condition": {answers: func(_ http.ResponseWriter, r *http.Request) bool {
			r.Header.Del("If-None-Match")
			return false
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlace(t, standIn(t, c.answers))
			if left := passes(t, p); (left != "") != c.keeps {
				t.Errorf("the test has left %q", left)
			}
			stores(t, p, b, m)
		})
	}
}

func TestS3Causes(t *testing.T) {
	for _, c := range []struct {
		method           string // that is refused; empty for all
		status           int
		code, step, says string
	}{
		{"", 400, "AuthorizationHeaderMalformed", "connect", "change region"},
		{"", 301, "PermanentRedirect", "connect", "change region"},
		{"", 400, "ExpiredToken", "connect", "current credentials"},
		{"", 403, "RequestTimeTooSkewed", "connect", "clock"},
		{"PUT", 403, "AccessDenied", "write", "s3:PutObject"},
		{"PUT", 507, "XMinioStorageFull", "write", "free some space"},
		{"GET", 403, "AccessDenied", "list", "s3:ListBucket"},
	} {
		failsAt(t, newPlace(t, standIn(t, func(w http.ResponseWriter, r *http.Request) bool {
			return (c.method == "" || c.method == r.Method) && refuse(w, r, c.status, c.code, "The store's reason.")
		})), c.step, c.code, c.says)
	}

	s := standIn(t, func(w http.ResponseWriter, r *http.Request) bool {
		return r.URL.Query().Has("list-type") && !strings.Contains(r.URL.RawQuery, "connection") && refuse(w, r, 403, "AccessDenied", "")
	})

	failsAt(t, newPlace(t, s), "list", "s3:ListBucket")
	s.CAFile = ""
	failsAt(t, newPlace(t, s), "connect", "set ca_file")
}

// TestS3WithoutAnswer: where the store does not say that a name is free, nothing is written, and a listing that was cut off is no
// listing.
func TestS3WithoutAnswer(t *testing.T) {
	b, m := fixture(t)
	var puts atomic.Int32
	p := newPlace(t, standIn(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			puts.Add(1)
			return false
		}
		return refuse(w, r, 403, "AccessDenied", "Access Denied")
	}))

	if err := p.Put(t.Context(), bytes.NewReader(b), int64(len(b)), m); err == nil || puts.Load() > 0 {
		t.Errorf("%d uploads, %v", puts.Load(), err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if files, err := newPlace(t, standIn(t, func(http.ResponseWriter, *http.Request) bool { return false })).List(ctx); err == nil {
		t.Errorf("listed are %v", files)
	}
}

func TestProfiles(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "ENV")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "ENV")
	t.Setenv("AWS_SESSION_TOKEN", "ENV")
	t.Setenv("AWS_PROFILE", "other")
	keys := func(n string) string {
		return "aws_access_key_id = ID" + n + "\naws_secret_access_key = SECRET" + n + "\n"
	}

	several := "[default]\n" + keys("1") + "[other]\n" + keys("2") + "aws_session_token = TO/KEN==\n[profile third]\n" + keys("3")
	for _, c := range []struct{ text, profile, want, says string }{
		{text: keys("1"), want: "ID1 SECRET1 "},
		{text: several, want: "ID1 SECRET1 "},
		{text: several, profile: "other", want: "ID2 SECRET2 TO/KEN=="},
		{text: several, profile: "third", want: "ID3 SECRET3 "},
		{text: "[default]\nregion = eu-west-1\n[only]\n" + keys("1"), want: "ID1 SECRET1 "},
		{text: "\ufeff[ default ] ; ours\r\n# aws_session_token = old\r\naws_access_key_id=ID1 # note\r\n\taws_secret_access_key = \"S#1\"\r\n", want: "ID1 S#1 "},
		{text: "export AWS_ACCESS_KEY_ID='ID1'\nexport AWS_SECRET_ACCESS_KEY=SECRET1\nAWS_SESSION_TOKEN=T", want: "ID1 SECRET1 T"},
		{text: several, profile: "absent", says: "one of default, other, third"},
		{text: "[a]\n" + keys("1") + "[b]\n" + keys("2"), says: "set profile"},
		{text: "[default]\naws_access_key_id = ID1\n[other]\n" + keys("2"), says: "must have the lines"},
		{text: "[default]\ncredential_source = Environment\n", says: "uses credential_source"},
		{text: "Access key ID,Secret access key\nID1,SECRET1\n", says: "must have the lines"},
	} {
		p, err := readProfile(secret(t, c.text), c.profile)
		switch got := p.id + " " + p.secret + " " + p.token; {
		case c.says == "" && (err != nil || got != c.want):
			t.Errorf("%q gives %q, %v", c.text, got, err)
		case c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "SECRET")):
			t.Errorf("%q: %v", c.text, err)
		}
	}

	s := standIn(t, func(w http.ResponseWriter, r *http.Request) bool {
		return (r.Header.Get("X-Amz-Security-Token") != "TO/KEN==" || !strings.Contains(r.Header.Get("Authorization"), "=ID2/")) &&
			refuse(w, r, 403, "InvalidAccessKeyId", "")
	})

	s.CredentialsFile = secret(t, several)
	failsAt(t, newPlace(t, s), "connect", "check the access key ID")
	s.Profile = "other"
	passes(t, newPlace(t, s))
}
