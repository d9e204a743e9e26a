package approvals

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestCustodianKeysAreNotShown(t *testing.T) {
	a := model.Approval{Kind: new(commands.CarrySeat).Kind(), Data: []byte(`{"custodians":{"anna":{"sealed":"$argon2id$"}}}`)}
	if shown := commandJSON(a); shown != "" {
		t.Errorf("approvers see %s", shown)
	}
}

func TestChangedDestinationIsShown(t *testing.T) {
	const hostKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHdn3Jpkw+T2n/RT8WOXBjn5A+7A+NsAKvbWM90udNIv"
	const fingerprint = "SHA256:qrv75qhbn3bPSihV1/KoCAXivCxZf+X5tqBf5eS5xjc" // by ssh-keygen -l
	old := model.Destination{Name: "vault", Address: "sftp://keyferry@vault/backups", HostKey: "earlier", Secret: "1"}
	s := &state.State{Destinations: map[string]model.Destination{"vault": old}}
	for want, change := range map[string]func(*model.Destination){
		"host key changes from earlier to " + fingerprint: func(d *model.Destination) { d.HostKey = hostKey },
		"host key is " + fingerprint: func(d *model.Destination) {
			d.Name = "new"
			d.HostKey = hostKey
		},
		"region changes from (not set) to eu-west-1": func(d *model.Destination) { d.Region = "eu-west-1" },
		"CA certificates": func(d *model.Destination) { d.Issuers = "other" },
		"another key":     func(d *model.Destination) { d.Secret = "2" },
	} {
		cmd := &commands.SetDestination{Destination: old}
		change(&cmd.Destination)
		data, _ := json.Marshal(cmd)
		if notes := consequences(s, model.Approval{Kind: cmd.Kind(), Data: data}); len(notes) > 2 || !strings.Contains(strings.Join(notes, " "), want) {
			t.Errorf("approvers read %q; want %q", notes, want)
		}
	}
}

func TestResetOfTheLastApproverNamesTheWayOut(t *testing.T) {
	policy := model.Policy{Act: "account.reset", Needs: 1, Role: model.SecurityOfficer}
	s := &state.State{Policies: map[string]model.Policy{policy.Act: policy}, Accounts: map[string]model.Account{}}
	for _, name := range []string{"anna", "sofie"} {
		s.Accounts[name] = model.Account{Name: name, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}
	}

	request := model.Approval{Kind: policy.Act, Data: []byte(`{"name":"sofie"}`)}
	if notes := strings.Join(consequences(s, request), " "); !strings.Contains(notes, "If sofie can still log in") {
		t.Errorf("with two officers: %q", notes)
	}

	s.Accounts["sven"] = model.Account{Name: "sven", Roles: s.Accounts["anna"].Roles}
	if notes := consequences(s, request); len(notes) > 0 {
		t.Errorf("with three officers: %q", notes)
	}
}
