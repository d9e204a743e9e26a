package apiserver

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
)

// testReachOfJobs: a job gives an API token no operation of the socket.
func (f *fixture) testReachOfJobs(t *testing.T) {
	f.account(t, "jo", model.RoleGrant{Role: model.SecurityOfficer})
	_, token := f.token(t, "jo", "jobs", time.Hour)
	c := caller{f.server.NetworkHandler(), token, "192.0.2.9"}

	for _, path := range []string{"/reload", "/protection"} {
		job := `{"calls":[{"node":"node1","path":"` + path + `","body":{"by":"tpm"}}]}`
		if e := errorOf(c.send(t, http.MethodPost, "/jobs", strings.NewReader(job), "Content-Type", api.JSON)); e.Code != api.NotOnNetwork {
			t.Errorf("%s: %+v", path, e)
		}
	}
}
