package fsm

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A compromised node can act as any account. The two-person rule, which the guide recommends against it, covers each way to keys.
func TestPoliciesOfTheTrustGuide(t *testing.T) {
	set, err := model.PolicySetNamed(model.TwoPerson)
	if err != nil {
		t.Fatal(err)
	}
	recommended := set.Acts("")

	// These give no key, but let somebody ask for the acts that do.
	indirect := map[access.Way][]string{
		access.Role:     {model.ActCertificateIssue, model.ActSyncBuild},
		access.Accounts: {model.ActCertificateIssue, model.ActSyncBuild},
		access.Use:      {model.ActCertificateIssue, model.ActSyncBuild},
		access.Level:    {model.ActSyncBuild, model.ActSyncRelease},
		access.Node:     {model.ActSyncBuild, model.ActSyncRelease},
		access.Officer:  {model.ActSlotSetMode, model.ActInviteAdd},

		// An API token can ask for no more than its role.
		access.APIRole:    {model.ActCertificateIssue, model.ActSyncBuild},
		access.APIOfficer: {model.ActSlotSetMode},
	}

	covered := func(act string) bool { return slices.Contains(recommended, act) }
	for way, g := range state.Guards {
		acts, through := indirect[way]
		if !slices.ContainsFunc(g.Acts, covered) && (!through || slices.ContainsFunc(acts, func(act string) bool { return !covered(act) })) {
			t.Errorf("the policies of the guide leave the way %q open", way)
		}
	}
}
