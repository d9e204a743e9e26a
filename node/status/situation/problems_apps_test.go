package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/slots/apps"
)

// TestSigningProblems: people are told of a client that expires while its program uses it.
func TestSigningProblems(t *testing.T) {
	now := time.Now()
	client := func(left, unused time.Duration) model.Client {
		return model.Client{Until: now.Add(left), Signed: map[string]model.Signed{"node1": {Count: 1, Last: now.Add(-unused)}}}
	}
	v := &Situation{Now: now, State: &state.State{Clients: map[string]model.Client{
		"soon":     client(3*24*time.Hour, time.Hour),
		"later":    client(30*24*time.Hour, time.Hour),
		"replaced": client(3*24*time.Hour, 8*24*time.Hour),
		"over":     client(-time.Hour, 2*time.Hour),
		"unused":   {Until: now.Add(time.Hour)},
	}}}
	if got := v.signingProblems(); len(got) != 1 || !strings.HasPrefix(got[0].Text, "The client soon expires in 3 days") {
		t.Errorf("%+v", got)
	}
}

func TestCertificateNotRenewed(t *testing.T) {
	now := time.Now()
	client := func(days int) model.Client {
		return model.Client{
			Until:   now.AddDate(1, 0, 0),
			Machine: model.Machine{Name: "app1", Certificate: model.MachineCertificate{Hash: "01", Until: now.AddDate(0, 0, days)}},
		}
	}
	v := &Situation{Now: now, State: &state.State{Clients: map[string]model.Client{"fresh": client(60), "late": client(10), "over": client(-1)}}}
	if got := v.signingProblems(); len(got) != 2 || !strings.Contains(got[0].Text, "late has not renewed") ||
		!strings.Contains(got[1].Text, "over has not renewed") {
		t.Errorf("%+v", got)
	}
}

func TestCredentialOfReplicas(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		current, previous int    // days left
		inUse, keys, says string // the certificate of a copy, and the nodes that the credential names
	}{
		{60, 10, "new", "a@ b@", ""},
		{60, 30, "old", "a@ b@ c@", ""},
		{19, 0, "new", "a@ b@ c@", "The credential expires on"},
		{-1, -9, "new", "a@ b@ c@", "has expired"},
		{80, 10, "old", "a@ b@ c@", "still use the previous"},
		{80, 10, "new", "a@ x@ y@", "names 1 of the 3 nodes"},
		{80, 10, "new", "a@old:443 b@old:443 c@old:443", "names 0 of the 3 nodes"},
	} {
		v := &Situation{Now: now, State: &state.State{Nodes: map[string]model.Node{"1": {Key: "a"}, "2": {Key: "b"}, "3": {Key: "c"}},
			Clients: map[string]model.Client{"pods": {Replicas: true, Until: now.AddDate(1, 0, 0),
				Copies: []model.ClientCopy{{Certificate: c.inUse, Seen: now.Add(-time.Hour), Stopped: true}},
				Machine: model.Machine{NodeKeys: strings.Fields(c.keys), Certificate: model.MachineCertificate{Hash: "new", Until: now.AddDate(0, 0, c.current)},
					Previous: model.MachineCertificate{Hash: "old", Until: now.AddDate(0, 0, c.previous)}}}}}}
		if got := v.signingProblems(); len(got) != min(len(c.says), 1) || (len(got) > 0 && !strings.Contains(got[0].Remedy, c.says)) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

// A wait that ends without help is no problem. Nodes that have stopped for the same cause are one.
func TestPostponedRestarts(t *testing.T) {
	failed := apps.Hold{Cause: "its restart failed on node1", Remedy: "Fix it."}
	v := &Situation{AppHolds: map[string]map[string]apps.Hold{
		"ejbca": {"node2": failed, "node3": failed, "node4": {Cause: "node4 does not answer"}},
		"nginx": {"node2": {Cause: "it waits for its turn"}},
	}}
	list := v.postponedRestarts()
	if len(list) != 1 || list[0].Text != "The restart of application ejbca on node2 and node3 is postponed, because its restart failed on node1." ||
		!strings.Contains(list[0].Remedy, failed.Remedy) {
		t.Errorf("%+v", list)
	}
}
