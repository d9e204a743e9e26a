package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// TestSigningProblems: people are told of a client that expires while its program uses it.
func TestSigningProblems(t *testing.T) {
	now := time.Now()
	client := func(left, unused time.Duration) cluster.SigningClient {
		return cluster.SigningClient{Until: now.Add(left), Signed: map[string]cluster.Signed{"node1": {Count: 1, Last: now.Add(-unused)}}}
	}
	v := &Situation{Now: now, State: &cluster.State{SigningClients: map[string]cluster.SigningClient{
		"soon": client(3*24*time.Hour, time.Hour), "later": client(30*24*time.Hour, time.Hour), "replaced": client(3*24*time.Hour, 8*24*time.Hour), "over": client(-time.Hour, 2*time.Hour), "unused": {Until: now.Add(time.Hour)},
	}}}
	if got := v.signingProblems(); len(got) != 1 || !strings.HasPrefix(got[0].Text, "The signing client soon expires in 3 days") {
		t.Errorf("%+v", got)
	}
}

func TestCertificateNotRenewed(t *testing.T) {
	now := time.Now()
	client := func(days int) cluster.SigningClient {
		return cluster.SigningClient{Until: now.AddDate(1, 0, 0), Machine: cluster.Machine{Name: "app1", Certificate: cluster.MachineCertificate{Hash: "01", Until: now.AddDate(0, 0, days)}}}
	}
	v := &Situation{Now: now, State: &cluster.State{SigningClients: map[string]cluster.SigningClient{"fresh": client(60), "late": client(10), "over": client(-1)}}}
	if got := v.signingProblems(); len(got) != 2 || !strings.Contains(got[0].Text, "late has not renewed") || !strings.Contains(got[1].Text, "over has not renewed") {
		t.Errorf("%+v", got)
	}
}
