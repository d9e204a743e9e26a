package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func replicasClient(name string) model.Client {
	c := pkcs11Client(name)
	c.Replicas = true
	return c
}

// copyOf returns a copy that was seen some seconds after the epoch.
func copyOf(id, certificate string, seen int) model.ClientCopy {
	return model.ClientCopy{
		ID:          id,
		Name:        id,
		Address:     "192.0.2.8",
		Certificate: machineCertificate(certificate).Hash,
		Seen:        epoch.Add(time.Duration(seen) * time.Second),
	}
}

func reportsCopies(copies ...model.ClientCopy) step {
	return step{"node1", daemon1, &commands.ReportCopies{Client: "pods", Copies: copies}}
}

func TestReplicas(t *testing.T) {
	add := &commands.AddClient{Client: replicasClient("pods")}
	enrolled := play(t, clientsBase(t), step{"node1", anna, add}, enrolls("pods"))
	withCode := func(s *state.State, node, name string) *state.State {
		code := newCode(name, "payments")
		code.Replaces = s.Clients[name].Version
		return play(t, s, step{node, anna, code})
	}
	replaces := func(name, code string) step {
		st := renews(name)
		st.cmd.(*commands.RenewClient).Code = code
		return st
	}

	t.Run("approvers see it", func(t *testing.T) {
		if _, detail := add.Describe(); !strings.Contains(detail, "any number of machines") {
			t.Error(detail)
		}
		if grants := enrolled.AccessInputs().SignerGrants(enrolled.Slots["payments"], nil); len(grants) != 1 || !grants[0].Replicas {
			t.Errorf("%+v", grants)
		}

		https := testClient("web")
		https.Replicas = true
		wantCode(t, (&commands.AddClient{Client: https}).Validate(), model.Invalid)
	})

	t.Run("a replacement needs a code", func(t *testing.T) {
		code := newCode("", "").Code
		ready := withCode(enrolled, "node1", "pods")
		wantReason(t, "a renewal", ready, renews("pods"), "client-code")
		wantReason(t, "the first code", enrolled, replaces("pods", add.Client.Code.Hash), "client-code")
		replaced := play(t, ready, replaces("pods", code))
		if was, is := enrolled.Clients["pods"].Machine, replaced.Clients["pods"].Machine; is.Previous != was.Certificate || is.PIN != was.PIN {
			t.Errorf("no overlap: %+v", is)
		}
		if known := replaced.KnownNodes(replaced.Clients["pods"]); known != len(replaced.Nodes) {
			t.Errorf("the credential names %d nodes", known)
		}

		wantReason(t, "the code again", replaced, replaces("pods", code), "client-code")
		machine := play(t, clientsBase(t), step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app")}}, enrolls("app"))
		wantReason(t, "an ordinary client", withCode(machine, "node1", "app"), replaces("app", code), "client-code")
	})

	t.Run("copies", func(t *testing.T) {
		names := func(s *state.State, now time.Time) (list []string) {
			for _, k := range s.Clients["pods"].CopiesInContact(now) {
				list = append(list, k.Name)
			}
			return list
		}

		stopped := copyOf("b", "pods", 1)
		stopped.Stopped = true
		s := play(t, enrolled, reportsCopies(copyOf("c", "pods", 0), copyOf("a", "pods", 1), stopped, copyOf("thief", "other", 1)),
			reportsCopies(copyOf("b", "pods", 1)))
		if got := names(s, epoch); !slices.Equal(got, []string{"a", "c"}) || names(s, epoch.Add(time.Hour)) != nil {
			t.Errorf("in contact: %v", got)
		}

		var jobs []model.ClientCopy
		for i := range model.MaxCopies {
			stopped.ID = fmt.Sprint("job", i)
			stopped.Seen = epoch.Add(2 * time.Second)
			jobs = append(jobs, stopped)
		}

		s = play(t, s, reportsCopies(jobs...))
		if got, kept := names(s, epoch), len(s.Clients["pods"].Copies); len(got) != 2 || kept != model.MaxCopies {
			t.Errorf("after many jobs, %v are in contact, and %d are kept", got, kept)
		}

		s = restoreOn(t, s, "node9", "anna")
		if c := s.Clients["pods"]; !c.Closed || c.Copies != nil {
			t.Errorf("after a restore: %+v", c)
		}
		if c := withCode(s, "node9", "pods").Clients["pods"]; c.Enrolled() || !c.Replicas {
			t.Errorf("with a new code: %+v", c)
		}
	})
}
