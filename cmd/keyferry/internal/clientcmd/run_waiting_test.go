package clientcmd

import (
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
)

// The servers stand in for two nodes, of which the first has failed.
func TestJobContinuesOnAnotherNode(t *testing.T) {
	node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.IndexHeader, "1")
		io.WriteString(w, `{"id": "`+r.Header.Get("Authorization")+`"}`)
	})
	failed := httptest.NewTLSServer(node)
	failed.Close()
	other := httptest.NewTLSServer(node)
	defer other.Close()

	roots := x509.NewCertPool()
	roots.AddCert(other.Certificate())

	var err error
	j := &job{a: base.New(strings.NewReader(""), io.Discard, io.Discard, "test")}
	if j.a.Node, err = api.NewRemoteClient(api.Remote{URL: failed.URL, Token: "secret", RootCAs: roots}); err != nil {
		t.Fatal(err)
	}
	j.useNodes([]string{"http://without-tls.example", other.URL})

	request, err := callPatiently(t.Context(), j, api.GetApproval, api.ApprovalRef{ID: "a"})
	if err != nil || request.ID != "Bearer secret" || len(j.nodes) != 2 {
		t.Errorf("got %q from one of %d nodes: %v", request.ID, len(j.nodes), err)
	}
}
