package readiness

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// wants checks the state of an item, and that its advice has some texts.
func wants(t *testing.T, v sit, id string, state State, texts ...string) {
	t.Helper()
	item, _ := ReportOf(v).Find(id)
	if item.State != state {
		t.Errorf("%s is %s, want %s: %+v", id, item.State, state, item.Advice)
	}

	advice := strings.Join([]string{item.Detail, item.Action, item.Path, item.Command}, "\n")
	for _, text := range texts {
		if !strings.Contains(advice, text) {
			t.Errorf("%s lacks %q:\n%s", id, text, advice)
		}
	}
}

func withCode() sit {
	v := hardened()
	v.State.Backup.Code = model.RecoveryCode{Public: []byte{1}, Owner: model.CertificateHash(nil), Set: v.Now}
	return v
}

func TestNewOwnerReopensTheRecoveryCode(t *testing.T) {
	v := withCode()
	wants(t, v, "recovery-code", Closed)

	v.State.Cluster.Owner = []byte("another")
	wants(t, v, "recovery-code", Open, "/backups/code", "backup code --again")
}

func TestKeyMustHaveBeenCopied(t *testing.T) {
	v := hardened()
	v.Coverage = []coverage.KeyCoverage{{Slot: "ca", Key: coverage.KeyName{Fingerprint: "ab"}, Holders: []string{"node1"},
		Nodes: map[string]coverage.Presence{"node1": coverage.Present, "node2": coverage.Missing, "node3": coverage.SlotDown}}}
	wants(t, v, "key", Open, "Show keys")

	v.Waiting = []keysync.Waiting{{Slot: "ca", Releases: []keysync.WaitingKey{{Key: v.Coverage[0].Key, Nodes: []string{"node2"}}}}}
	wants(t, v, "key", Open, "Release keys", "sync release ca")

	v.Coverage[0].Holders = []string{"node1", "node2"} // as when node3 has just been added
	wants(t, v, "key", Open, "No key of slot ca has reached node3.", "Release keys")

	changeSlot(v, func(s *model.Slot) { s.Sync.Nodes = []string{"node1", "node2"} })
	wants(t, v, "key", Closed)

	v.Coverage[0].Holders = []string{"node1"}
	delete(v.State.Slots["ca"].Seats, "node2")
	delete(v.State.Slots["ca"].Seats, "node3")
	wants(t, v, "key", Closed)
}

func TestBackupNamesItsCause(t *testing.T) {
	const address, allow = "sftp://u@nas.example/backups", "keyferry configure --allow nas.example:22"
	v := withCode()
	v.State.Destinations = map[string]model.Destination{"nas": {Name: "nas", Address: address}}
	v.State.Backup.Runs = map[string][]model.BackupRun{"node1": {{Target: "nas", Address: address, Good: v.Now, Local: true}}}
	wants(t, v, "backup", Open, "its server is on the same machine as node1", "accept this item")

	v.State.Backup.Runs["node1"][0].Local = false
	wants(t, v, "backup", Closed)

	v.State.Backup.Runs["node3"] = []model.BackupRun{{Target: "nas", Error: `node node3 may not use this address: run "` + allow + `"`}}
	wants(t, v, "backup", Open, allow+"  # on node3")

	v.State.Backup.Runs["node3"][0].Error = "the server does not answer"
	wants(t, v, "backup", Open, "does not answer", "backup test  # on node3")

	v.State.Backup.Runs["node3"][0].Good = v.Now // an outage is for the alerts
	wants(t, v, "backup", Closed)
}

func TestNodeThatCannotSendReopensTheRecipient(t *testing.T) {
	v := hardened()
	v.State.Recipients = map[string]model.Recipient{"ops": {Name: "ops", Address: "mail.example:587"}}
	v.State.Notices.Recipients = []model.NoticeRecipient{{Name: "ops", Delivered: v.Now}}
	wants(t, v, "recipient", Closed)

	findings := &acts.PeerProblems{List: []acts.PeerProblem{{Kind: "recipient_unusable", Node: "node3", Subject: "ops"}}}
	for _, answers := range []bool{true, false} {
		v.Seen["node3"] = acts.Seen{Answers: answers, Last: v.Now, Health: acts.Health{Findings: findings}}
		wants(t, v, "recipient", Open, "keyferry configure --allow mail.example:587  # on node3")
	}
}

func TestCommandsNameTheirNodes(t *testing.T) {
	v := hardened()
	v.NoTPM = true
	outsider(v)
	protect(v, "node2", model.ByFile)
	changeSlot(v, func(s *model.Slot) { s.Domain.ID = "d1" })
	changeSeats(v, func(s *model.Seat) { s.Domain = "d1" })
	v.State.Slots["ca"].Seats["node3"] = model.Seat{Node: "node3", Mode: model.Manual, Software: true}

	wants(t, v, "key-domain", Open, "domains join ca  # on node3")
	wants(t, v, "hardware", Open, "NICKNAME  # on node3")
	wants(t, v, "stored-codes", Open, "protect passphrase  # on node2")
	wants(t, v, "slot", Open, "slots create --all  # on node4")

	v.Node = "node4"
	wants(t, v, "spare-code", Open, "domains spare ca  # on node1")
}

func TestNoKeyDomainIsAdvisedOnAnHSMThatCannotKeepOne(t *testing.T) {
	v := hardened()
	manual(v)
	wants(t, v, "key-domain", Open, "domains create ca")

	changeSeats(v, func(s *model.Seat) { s.Family = "yubihsm" })
	wants(t, v, "key-domain", Open, "can neither keep a key domain", "Move keys to another HSM")
	if item, _ := ReportOf(v).Find("key-domain"); item.Command != "" {
		t.Errorf("it advises %q", item.Command)
	}
}

func TestRuleComesWithPasskeysIfPossible(t *testing.T) {
	v := hardened()
	clear(v.State.Policies)
	officers := func(passkeys ...model.Passkey) {
		v.State.Accounts = map[string]model.Account{}
		for _, name := range []string{"anna", "bert"} {
			v.State.Accounts[name] = model.Account{Name: name, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}, Factors: model.Factors{Passkeys: passkeys}}
		}
	}

	officers()
	wants(t, v, "two-person", Open, "add passkeys first", adoptRule+"\n")

	officers(model.Passkey{})
	wants(t, v, "two-person", Open, adoptRule+"&signed=yes", "--signed")
}

func TestApproversSeeTheRiskAndTheWholeReason(t *testing.T) {
	reason := strings.Repeat("a long reason ", 10) + "and its end"
	list, err := acceptCommands(withCode(), Decision{Item: "backup", Reason: reason})
	if err != nil {
		t.Fatal(err)
	}
	command, err := json.Marshal(list[0])
	if err != nil {
		t.Fatal(err)
	}

	v := ForApprovers(approvals.View{Act: list[0].Kind(), Exactly: string(command)})
	shown := v.Detail + strings.Join(v.Notes, "\n")
	for _, want := range []string{"A backup on another machine", "are lost together with the nodes", reason} {
		if !strings.Contains(shown, want) {
			t.Errorf("approvers do not see %q in:\n%s", want, shown)
		}
	}
}

func TestFirstKeyIsATestKey(t *testing.T) {
	v := hardened()
	wants(t, v, "key", Open, "Create one, or import it.")

	clear(v.State.Policies)
	wants(t, v, "key", Open, "Create a test key", "Destroy it before you switch on the two-person rule")
}

func TestAcceptanceNamesWhatIsNewFirst(t *testing.T) {
	v := hardened()
	changeSeats(v, func(s *model.Seat) { s.Software = true })
	accept(t, v, Decision{Item: "hardware"})
	addNode(v, "node4", model.ByTPM)
	v.State.Slots["ca"].Seats["node4"] = model.Seat{Node: "node4", Software: true}

	const want = "There are software tokens in slot ca, on node4. This also renews the acceptance for node1, node2 and node3."
	list, err := acceptCommands(v, Decision{Item: "hardware"})
	if err != nil {
		t.Fatal(err)
	}
	if got := list[0]; got.Finding != want || len(got.Facts) != 4 {
		t.Errorf("the request is %+v", got)
	}
}

func TestAdviceLeadsToARequestThatWasMade(t *testing.T) {
	v := hardened()
	protect(v, "node2", model.ByFile)
	act := &commands.BeginAct{Act: "node.protect", Object: "node/node2", Permission: model.MayManageCodes}
	data, err := json.Marshal(act)
	if err != nil {
		t.Fatal(err)
	}

	v.State.Policies[act.Act] = model.Policy{Act: act.Act, Needs: 1, Role: model.SecurityOfficer}
	officer := []model.RoleGrant{{Role: model.SecurityOfficer}}
	v.State.Accounts = map[string]model.Account{"anna": {Name: "anna", Roles: officer}, "bert": {Name: "bert", Roles: officer}}
	request := model.Approval{ID: "r1", Kind: act.Kind(), Act: act.Act, Object: act.Object, Data: data, Node: "node2",
		Asker: model.Actor{Kind: model.ByAccount, Name: "anna"}, State: model.ApprovalWaiting, Expires: v.Now.Add(time.Hour)}
	v.State.Approvals = map[string]model.Approval{"r1": request}
	wants(t, v, "stored-codes", Open, "The request for node2 waits for approval.", "/approvals/r1")

	request.Votes = []model.Vote{{Account: "bert", Node: "node1", Joined: v.Now, Time: v.Now}}
	v.State.Approvals["r1"] = request
	wants(t, v, "stored-codes", Open, "is approved, and anna still has to run it.", "/approvals/r1")

	v.Now = request.Expires.Add(time.Second)
	wants(t, v, "stored-codes", Open, "Choose a TPM")
}

func TestNewNodeNeedsSlotsRatherThanAPolicy(t *testing.T) {
	v := hardened()
	outsider(v)
	wants(t, v, "forwarding", Open, "Add slots to node4")

	v.State.Slots["web"] = model.Slot{Label: "web", Seats: map[string]model.Seat{"node4": {Node: "node4", State: model.Active}}}
	wants(t, v, "forwarding", Open, "Add policy")
}
