package explore

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// unexplored gives the reason for each operation of the API that may change something, but that no action calls.
var unexplored = map[string]string{
	"It changes nothing": "PreviewCertificate PreviewCSR PreviewRevocation PreviewCRLImport InspectPackage VerifyReceipt ExportAudit TestDestinations TestNotifications " +
		"FindSignature " +
		"InspectToken Sign Decrypt CreateIdentityRequest PreviewIdentityRequests PreviewBackupKeys CompareBackup",
	"It changes who is named for a card, and not what the card opens":    "SetCardHolder HandOverCard CreateHandOverRequest",
	"It cancels a code that no token has taken":                          "WithdrawCustody",
	"It stores a certificate, and changes no key":                        "WriteCertificate",
	"It concerns logins to the console, which the explorer does not try": "AddLoginCertificate RemoveFactor EndSessions UnlockPerson CreateFirstCode",

	"The record has no spare cards":    "CreateCardCopyRequest CopyCard",
	"The record has no other clusters": "AddTrust RemoveTrust SignIdentityRequests",

	"It configures a node or an application, and changes no key": "PutApplication RemoveApplication RestartApplication RegisterModule RemoveModule " +
		"ChangeModule Unseal EnterAdminCode TryCode TakeSettingsLease ExtendSettingsLease ReleaseSettingsLease",
	"It is for more than 100,000 audit entries":                "ImportAuditFile AcceptAuditGap",
	"It is for thousands of destroyed keys":                    "ForgetDestroyedKeys",
	"It has an effect only after hours":                        "SetBackupPlan SetRotation",
	"SoftHSM has no wrapping key of an owner":                  "SetWrappingKey EndWrappingKey",
	"All tokens are in SoftHSM, which has one level":           "SetLevel",
	"A node that leaves joins again, and all members can vote": "StayInCluster SetVote",
	"It changes a record, and no token":                        "ReportKeyAgain UploadReceipt",
	"An action has the same effect by another operation":       "ActivateMasterKey PutCertificateBack ResumeSigningClient",
}

func TestEachOperationIsExplored(t *testing.T) {
	text, err := os.ReadFile("../../api/openapi.json")
	if err != nil {
		t.Fatal(err)
	}

	var document struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	if err := json.Unmarshal(text, &document); err != nil {
		t.Fatal(err)
	}

	var called, excused, changing []string
	for _, a := range actions {
		called = append(called, strings.Fields(a.ops)...)
	}

	for _, ops := range unexplored {
		excused = append(excused, strings.Fields(ops)...)
	}

	for _, methods := range document.Paths {
		for method, op := range methods {
			if method == "get" || method == "head" {
				continue
			}
			changing = append(changing, op.OperationID)
			if slices.Contains(called, op.OperationID) == slices.Contains(excused, op.OperationID) {
				t.Errorf("%s must be either in the ops of an action, or in unexplored with a reason", op.OperationID)
			}
		}
	}

	for _, op := range slices.Concat(called, excused) {
		if !slices.Contains(changing, op) {
			t.Errorf("the API has no operation %s that changes something", op)
		}
	}
}

func TestThemesHaveActions(t *testing.T) {
	for _, name := range slices.Concat(strings.Fields(strings.Join(slices.Concat(themes...), " ")), forMasters) {
		if actionNamed(name) == nil {
			t.Errorf("there is no action %s", name)
		}
	}
}

func TestStepsAreText(t *testing.T) {
	want := []world.Step{{Action: "mend"}, {Action: "rename-key", Node: "node2", Slot: "ca", Client: "build", Key: 1, Fresh: 7, How: "id"}}
	if got, err := parseHistory("# comment\n" + want[0].String() + "\n\n" + want[1].String()); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, wrong := range []string{"dance", "mend key=one", "mend color=red"} {
		if _, err := parseHistory(wrong); err == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
}

// The histories in the directories below testdata run only in make explore, so nothing else would notice that one names an unknown action.
func TestFurtherHistoriesAreValid(t *testing.T) {
	paths, _ := filepath.Glob("testdata/*/*.history")
	if len(paths) == 0 {
		t.Fatal("there are none")
	}

	for _, path := range paths {
		steps, err := readHistory(path)
		if err != nil || len(steps) == 0 {
			t.Errorf("%s has %d steps: %v", path, len(steps), err)
		}
	}
}

func TestShorten(t *testing.T) {
	var steps []world.Step
	for i := range 20 {
		steps = append(steps, world.Step{Fresh: i + 1})
	}

	needed := []world.Step{steps[2], steps[11], steps[19]}
	try := func(steps []world.Step) outcome {
		o := outcome{steps: steps, violation: &world.Violation{Kind: world.LossUnnoticed}}
		if slices.ContainsFunc(needed, func(s world.Step) bool { return !slices.Contains(steps, s) }) {
			o.violation.Kind = world.NotSettled // another fault does not count
		}
		return o
	}

	if got := shorten(try(steps), time.Now().Add(time.Hour), try).steps; !slices.Equal(got, needed) {
		t.Errorf("shortened to %v", got)
	}
	if got := shorten(try(steps), time.Time{}, try).steps; len(got) != len(steps) {
		t.Errorf("without time, it was shortened to %v", got)
	}
}
