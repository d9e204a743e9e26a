package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Somebody lets a certificate log in to an account that approves nothing yet, and then the account begins to approve: by a
// role, by being enabled, or by a policy. The certificate is gone then, and so are the sessions. One's own stays.
func TestOthersCertificatesEndWithTheRole(t *testing.T) {
	auditor := []model.RoleGrant{{Role: model.Auditor}}
	officer := model.RoleGrant{Role: model.SecurityOfficer}
	base := play(t, new(state.State), append(historyWith(person("heidi", auditor...), person("sofie", officer), person("paul"), person("otmar", auditor...),
		step{"node1", console, &commands.PutAccount{Name: "otmar", Roles: auditor, Disabled: true}}),
		step{"node1", anna, &commands.AddCertificate{Name: "paul", Certificate: testCertificate(7)}},
		step{"node1", as("paul"), &commands.AddCertificate{Name: "paul", Certificate: testCertificate(8)}})...)

	policy := &commands.SetPolicy{Act: "node.remove", Needs: 1, Role: model.Auditor}
	for name, c := range map[string]struct {
		who    string
		before []step
		last   commands.Command
	}{
		"a role": {"paul", []step{{"node1", anna, policy}}, &commands.PutAccount{Name: "paul", Roles: auditor}},
		"enabled": {"otmar", []step{{"node1", anna, policy}, {"node1", anna, &commands.AddCertificate{Name: "otmar", Certificate: testCertificate(9)}}},
			&commands.PutAccount{Name: "otmar", Roles: auditor}},
		"no policy": {"paul", []step{{"node1", anna, &commands.PutAccount{Name: "paul", Roles: auditor}}}, policy},
	} {
		t.Run(name, func(t *testing.T) {
			s := base
			s.Policies = nil
			for _, st := range c.before {
				s = unrefused(t, s, st)
			}

			before := s.Accounts[c.who]
			s = unrefused(t, s, step{"node1", anna, c.last})
			after := s.Accounts[c.who]
			if len(after.Foreign()) > 0 || after.SessionEpoch == before.SessionEpoch {
				t.Errorf("%s approves now, and somebody else can log in: %+v", c.who, after.Factors)
			}
			if owner := s.CertificateOwner(testCertificate(8).Fingerprint); owner != "paul" {
				t.Errorf("paul's own certificate logs in as %q", owner)
			}
			if e := s.Audit[len(s.Audit)-2]; e.Act != "factor.remove" || !strings.Contains(e.Detail, "account/anna") {
				t.Errorf("the trail says %+v", e)
			}
		})
	}
}

// unrefused plays a step with the approval that it needs.
func unrefused(t *testing.T, s *state.State, st step) *state.State {
	t.Helper()
	next, err := try(t, s, st)
	if isCode(err, model.NeedsApproval) {
		id := fmt.Sprint("request-", s.Index)
		return play(t, s, asks(id, st.node, st.actor, st.cmd), approves("vera", id, st.node, st.actor, st.cmd))
	}
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// Who asks does not approve as somebody whose password they have chosen.
func TestPasswordsOfWhoAsks(t *testing.T) {
	s := underPolicy(t)
	s = unruled(t, s, step{"node1", anna, &commands.PutAccount{Name: "paula", Hash: testHash, Roles: []model.RoleGrant{{Role: model.Auditor}}, New: true}})
	s = play(t, s, asks("a", "node1", anna, removal))
	_, err := try(t, s, vote("paula"))
	wantCode(t, err, model.Denied)
	s = play(t, s, step{"node1", as("paula"), &commands.SetPassword{Hash: testHash}}, vote("paula"))
	if has, _ := Votes(s, s.Approvals["a"]); has != 1 {
		t.Errorf("with a password of her own, %d count", has)
	}
	s = play(t, underPolicy(t), asks("b", "node1", sofie, removal))
	s = unruled(t, s, step{"node1", anna, &commands.PutAccount{Name: "paula", Hash: testHash, Roles: []model.RoleGrant{{Role: model.Auditor}}, New: true}})
	play(t, s, approves("paula", "b", "node1", sofie, removal)) // whom sofie does not know
}
