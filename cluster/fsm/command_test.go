package fsm

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Every kind is in the table under its own name, and so is the permission it needs.
func TestKinds(t *testing.T) {
	for name, k := range commands.Kinds {
		if got := k.Make().Kind(); got != name {
			t.Errorf("%q makes a command that calls itself %q", name, got)
		}
		if _, ok := model.Permissions[k.May]; !ok && name != "act.begin" && name != "approval.request" {
			t.Errorf("%q needs the permission %q, which nobody has", name, k.May)
		}
	}
	for p, g := range model.Permissions {
		if len(g.Roles) == 0 && !g.Everyone && !g.Node {
			t.Errorf("permission %q: %+v", p, g)
		}
	}
}

// Each refusal has its code, changes nothing, and is in the audit trail if the act was an operator's.
func TestRefusals(t *testing.T) {
	base := play(t, new(state.State), history()...)
	same := func(change func(*model.Node)) model.Node { // node4, but
		n := testNode("node4")
		change(&n)
		return n
	}
	admit := func(invite int, n model.Node) *commands.AdmitNode {
		return &commands.AdmitNode{Invite: testInvite(invite), Node: n}
	}
	for name, c := range map[string]struct {
		step
		code   model.Code
		silent bool // no audit entry
	}{
		"cluster twice": {step{"node1", console,
			&commands.CreateCluster{ID: "c2", Name: "Other", Owner: identityOf("owner").Raw, Node: testNode("node1")}}, model.Conflict, false},
		"invite twice":           {step{"node1", anna, &commands.AddInvite{Hash: testInvite(4), Seconds: 3600}}, model.Conflict, false},
		"invite for a member":    {step{"node1", anna, &commands.AddInvite{Hash: testInvite(9), Node: "node2", Seconds: 3600}}, model.Conflict, false},
		"unknown invite removed": {step{"node1", anna, &commands.RemoveInvite{Hash: testInvite(9)}}, model.NotFound, false},
		"unknown code":           {step{"node1", daemon1, admit(9, testNode("node4"))}, model.Denied, false},
		"used code":              {step{"node1", daemon1, admit(2, testNode("node4"))}, model.Denied, false},
		"code for another name":  {step{"node1", daemon1, admit(4, testNode("node5"))}, model.Denied, false},
		"name taken": {step{"node1", daemon1, admit(3, same(func(n *model.Node) {
			n.Name, n.Key, n.Identity = "node2", base.Nodes["node3"].Key, base.Nodes["node3"].Identity
		}))}, model.Conflict, false},
		"address taken": {step{"node1", daemon1,
			admit(4, same(func(n *model.Node) { n.PeerAddress = base.Nodes["node1"].PeerAddress }))}, model.Conflict, false},
		"identity taken": {step{"node1", daemon1,
			admit(4, same(func(n *model.Node) { n.Key, n.Identity = base.Nodes["node1"].Key, base.Nodes["node1"].Identity }))}, model.Conflict, false},
		"admin token taken":  {step{"node1", daemon1, admit(4, same(func(n *model.Node) { n.Serial = base.Nodes["node1"].Serial }))}, model.Conflict, false},
		"set another node":   {step{"node2", daemon2, &commands.SetNode{Node: testNode("node1")}}, model.Denied, false},
		"identity by report": {step{"node2", daemon2, &commands.SetNode{Node: withIdentity(testNode("node2"), "other")}}, model.Denied, false},
		"identity of another": {step{"node2", anna,
			&commands.ReplaceIdentity{Identity: identityOf("node1").Raw, Key: model.KeyHash(identityOf("node1"))}}, model.Conflict, false},
		"unknown node removed":        {step{"node1", anna, &commands.RemoveNode{Node: "node9"}}, model.NotFound, false},
		"trust in an unknown node":    {step{"node1", anna, &commands.SetTrust{Trusting: "node1", Trusted: "node9", Trust: true}}, model.NotFound, false},
		"trust of an unknown node":    {step{"node1", anna, &commands.SetTrust{Trusting: "node9", Trusted: "node1", Trust: true}}, model.NotFound, false},
		"no trust to remove":          {step{"node1", anna, &commands.SetTrust{Trusting: "node3", Trusted: "node2"}}, model.NotFound, false},
		"serial used by another slot": {step{"node1", anna, &commands.PutSeat{Slot: "tls", Seat: testSeat("100")}}, model.Conflict, false},
		"report without a seat": {step{"node3", model.Actor{Kind: model.ByNode, Name: "node3"},
			&commands.ReportSeat{Slot: "payments", State: model.Down}}, model.NotFound, true},
		"report on an unknown slot": {step{"node1", daemon1, &commands.ReportSeat{Slot: "tls", State: model.Down}}, model.NotFound, true},
		"keys without a seat":       {step{"node3", model.Actor{Kind: model.ByNode, Name: "node3"}, &commands.ReportKeys{Slot: "payments"}}, model.NotFound, true},
		"unknown seat removed":      {step{"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node3"}}, model.NotFound, false},
		"unknown slot removed":      {step{"node1", anna, &commands.RemoveSeat{Slot: "tls", Node: "node1"}}, model.NotFound, false},
		"package twice":             {step{"node1", anna, &commands.RecordPackage{Package: testPackage("pkg-1", "node2")}}, model.Conflict, false},
		"package without a seat":    {step{"node3", anna, &commands.RecordPackage{Package: testPackage("pkg-2", "node2")}}, model.NotFound, false},
		"package for a stranger":    {step{"node1", anna, &commands.RecordPackage{Package: testPackage("pkg-2", "node9")}}, model.NotFound, false},
		"package for oneself":       {step{"node1", anna, &commands.RecordPackage{Package: testPackage("pkg-2", "node1")}}, model.Invalid, false},
		"receipt of nothing":        {step{"node2", daemon2, &commands.RecordReceipt{Package: "pkg-9"}}, model.NotFound, false},
		"brought for nothing": {step{"node1", anna,
			&commands.BringReceipt{Package: "pkg-9", Slot: "payments", Receipt: model.Receipt{Node: "node2"}}}, model.NotFound, false},
		"brought of a stranger": {step{"node1", anna,
			&commands.BringReceipt{Package: "pkg-1", Slot: "payments", Receipt: model.Receipt{Node: "node9"}}}, model.NotFound, false},
		"brought of the source": {step{"node2", anna,
			&commands.BringReceipt{Package: "pkg-1", Slot: "payments", Receipt: model.Receipt{Node: "node1"}}}, model.Denied, false},
		"brought for another slot": {step{"node1", anna,
			&commands.BringReceipt{Package: "pkg-1", Slot: "tls", Receipt: model.Receipt{Node: "node3"}}}, model.Invalid, false},
		"brought and told before": {step{"node1", anna,
			&commands.BringReceipt{Package: "pkg-1", Slot: "payments", Receipt: model.Receipt{Node: "node2"}}}, model.Conflict, false},
		"receipt for another's":   {step{"node1", daemon1, &commands.RecordReceipt{Package: "pkg-1"}}, model.Denied, false},
		"account twice":           {step{"node1", anna, &commands.PutAccount{Name: "anna", Hash: testHash, Roles: everyRole, New: true}}, model.Conflict, false},
		"unknown account changed": {step{"node1", anna, &commands.PutAccount{Name: "berta", Roles: everyRole}}, model.NotFound, false},
		"unknown account removed": {step{"node1", anna, &commands.RemoveAccount{Name: "berta"}}, model.NotFound, false},
		"own account removed":     {step{"node1", anna, &commands.RemoveAccount{Name: "anna"}}, model.Conflict, false},
		"app with an unknown slot": {step{"node1", anna,
			&commands.PutApp{App: model.App{Name: "nginx", Slots: []string{"tls"}, Restart: model.Restart{Kind: model.RestartNone}}}}, model.NotFound, false},
		"app on an unknown node": {step{"node1", anna,
			&commands.PutApp{App: model.App{Name: "nginx", Nodes: []string{"node9"}, Restart: model.Restart{Kind: model.RestartNone}}}}, model.NotFound, false},
		"unknown app removed":   {step{"node1", anna, &commands.RemoveApp{Name: "nginx"}}, model.NotFound, false},
		"run of an unknown app": {step{"node1", daemon1, &commands.ReportRun{App: "nginx", Run: model.Run{OK: true}}}, model.NotFound, true},
		"act twice": {step{"node1", anna,
			&commands.BeginAct{ID: "act-2", Act: "x", Object: "y", Permission: model.MayView}}, model.Conflict, false},
		"unknown act ended":   {step{"node1", anna, &commands.EndAct{ID: "act-9", Result: model.Done}}, model.NotFound, true},
		"act ended elsewhere": {step{"node2", anna, &commands.EndAct{ID: "act-2", Result: model.Done}}, model.Denied, false},
		"trail of another": {step{"node1", daemon1,
			&commands.SignAudit{Seq: 2, Hash: testInvite(1), Signer: signerOf("node1"), Statement: "eyJ.c.s"}}, model.Conflict, true},
		"signed as another": {step{"node1", daemon1,
			&commands.SignAudit{Seq: 2, Hash: base.Audit[1].Hash, Signer: signerOf("node2"), Statement: "eyJ.c.s"}}, model.Conflict, true},
		"signed already": {step{"node1", daemon1,
			&commands.SignAudit{Seq: 1, Hash: base.Audit[0].Hash, Signer: signerOf("node1"), Statement: "eyJ.c.s"}}, model.Conflict, true},
		"signed too early": {step{"node1", daemon1,
			&commands.SignAudit{Seq: 1000, Hash: testInvite(1), Signer: signerOf("node1"), Statement: "eyJ.c.s"}}, model.NotFound, true},
		"note for another node": {step{"node1", daemon1,
			&commands.RecordNote{Actor: daemon2, Act: model.NoteSyslogGap, Object: "node/node2", Result: model.Failed}}, model.Denied, false},
		"act of another ended": {step{"node1", console, &commands.EndAct{ID: "act-2", Result: model.Done}}, model.Denied, false},
	} {
		t.Run(name, func(t *testing.T) {
			next, err := try(t, base, c.step)
			wantCode(t, err, c.code)
			if got := len(next.Audit) - len(base.Audit); got != map[bool]int{true: 0, false: 1}[c.silent] {
				t.Errorf("%d audit entries", got)
			}
			if !c.silent {
				e := next.Audit[len(next.Audit)-1]
				if e.Result != model.Refused || e.Detail == "" || e.Object == "" || e.Act == "" || e.Actor != c.actor || e.Node != c.node {
					t.Errorf("audit entry %+v", e)
				}
			}
			undone := *next
			undone.Index, undone.Audit = base.Index, base.Audit
			if undone.Hash() != base.Hash() {
				t.Error("a refused command changed the state")
			}
		})
	}
}

func withIdentity(n model.Node, name string) model.Node {
	n.Identity, n.Key = identityOf(name).Raw, model.KeyHash(identityOf(name))
	return n
}

// Every kind of command, by every kind of actor.
func TestAuthorization(t *testing.T) {
	base := play(t, new(state.State), history()...)
	actors := map[string]step{
		"account":            {node: "node1", actor: anna},
		"unknown account":    {node: "node1", actor: model.Actor{Kind: model.ByAccount, Name: "berta"}},
		"console":            {node: "node1", actor: console},
		"node":               {node: "node1", actor: daemon1},
		"node for another":   {node: "node1", actor: daemon2},
		"account, stranger":  {node: "node9", actor: anna},
		"console, stranger":  {node: "node9", actor: console},
		"stranger node":      {node: "node9", actor: model.Actor{Kind: model.ByNode, Name: "node9"}},
		"client":             {node: "node1", actor: model.Actor{Kind: model.ByClient, Name: "build"}},
		"account named node": {node: "node1", actor: model.Actor{Kind: model.ByAccount, Name: "node1"}},
	}
	operators, nodes := []string{"account", "console"}, []string{"node"}
	both := append(slices.Clone(operators), nodes...)
	cases := map[string]struct {
		cmd commands.Command
		may []string
	}{
		"cluster.create": {&commands.CreateCluster{ID: "c2", Name: "Other", Owner: identityOf("owner").Raw, Node: testNode("node1")},
			[]string{"console", "node"}},
		"cluster.force": {&commands.ForceRule{Generation: "g"}, operators},
		"invite.add":    {&commands.AddInvite{Hash: testInvite(9), Seconds: 3600}, operators},
		"invite.remove": {&commands.RemoveInvite{Hash: testInvite(4)}, operators},
		"node.admit":    {&commands.AdmitNode{Invite: testInvite(4), Node: testNode("node4")}, nodes},
		"node.set":      {&commands.SetNode{Node: testNode("node1")}, nodes},
		"node.identity": {&commands.ReplaceIdentity{Identity: identityOf("new").Raw, Key: model.KeyHash(identityOf("new"))}, operators},
		"node.retire":   {&commands.RetireIdentity{Key: testNode("node1").Key}, nodes},
		"owner.replace": {&commands.ReplaceOwner{Owner: identityOf("owner-2").Raw}, operators},
		"owner.certified": {&commands.CertifyUnder{Owner: testInvite(1), Identity: identityOf("node1").Raw,
			Key: model.KeyHash(identityOf("node1"))}, nodes},
		"node.connect":              {&commands.ConnectNode{Status: model.Connected}, nodes},
		"node.vote":                 {&commands.SetVote{Node: "node2"}, operators},
		"node.remove":               {&commands.RemoveNode{Node: "node2"}, operators},
		"stolen.settle":             {&commands.SettleStolen{Record: testInvite(1)}, operators},
		"lease.take":                {&commands.TakeLease{ID: "lease-9"}, operators},
		"lease.take-over":           {&commands.TakeOverLease{ID: "lease-9", From: "lease-2", Holder: console}, operators},
		"lease.extend":              {&commands.ExtendLease{ID: "lease-2"}, operators},
		"lease.release":             {&commands.ReleaseLease{ID: "lease-2"}, operators},
		"settings.set":              {&commands.SetSettings{Lease: "lease-2"}, operators},
		"trust.set":                 {&commands.SetTrust{Trusting: "node3", Trusted: "node2", Trust: true}, operators},
		"seat.put":                  {&commands.PutSeat{Slot: "tls", Seat: testSeat("101")}, both},
		"seat.report":               {&commands.ReportSeat{Slot: "payments", State: model.Down}, nodes},
		"slot.rotation":             {&commands.SetRotation{Slot: "payments", Days: 30}, operators},
		model.ActKeyDestroy:         {&commands.DestroyKey{Slot: "payments", Key: "key-1", Label: "ca-2026"}, operators},
		"key.destroyed":             {&commands.ReportDestroyed{Slot: "payments", Key: "key-8"}, nodes},
		"key.abandon":               {&commands.AbandonKey{Act: "act-2", Slot: "payments", Key: "key-1"}, nodes},
		"key.unmet":                 {&commands.ReportUnmet{Act: "act-2", Slot: "payments", Key: "key-1", Attributes: []string{model.NotExtractable}}, nodes},
		"key.order-freeze":          {&commands.FreezeKey{Act: "act-2", Slot: "ca", Nodes: []string{"node2"}, Key: "key-1"}, nodes},
		"key.order-change":          {&commands.OrderAttributes{Act: "act-2", Slot: "ca", Nodes: []string{"node2"}, Key: "key-1"}, nodes},
		"certificate.order":         {testOrder("act-2", []byte{0x30}, "node2"), nodes},
		"certificate.report":        {&commands.ReportOrders{Slot: "payments", Done: []uint64{7}}, nodes},
		model.ActExportOpen:         {testOpening("payments", "key-1"), operators},
		model.ActExportClose:        {&commands.CloseExport{Slot: "payments"}, operators},
		"key.purpose":               {&commands.SetPurpose{Slot: "payments", Key: "key-1", Label: "ca-2026", Use: model.UseOther}, operators},
		"key.accept":                {&commands.AcceptKey{Slot: "payments", Key: "key-1", Label: "ca-2026", Reason: "a key for tests"}, operators},
		"key.report-again":          {&commands.ReportKeyAgain{Slot: "payments", Key: "key-2"}, operators},
		model.ActKeyFollow:          {&commands.FollowDeletion{Slot: "zones", Key: "zsk-1"}, nodes},
		model.ActKeysKeep:           {&commands.KeepKeys{Slot: "payments", Keys: []string{"key-2"}}, operators},
		"deletions.confirm":         {&commands.ConfirmDeletions{Slot: "payments", Keys: []string{"key-2"}}, operators},
		commands.ActKeysConfirmLoss: {&commands.ConfirmLoss{Slot: "payments", Keys: []string{"key-9"}, Reason: "a test"}, operators},
		model.ActSlotSync:           {&commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic}}, operators},
		model.ActSyncRelease:        {&commands.ReleaseKeys{Slot: "payments", Keys: []string{"key-2"}, Nodes: []string{"node2"}}, operators},
		"keys.restore":              {&commands.RestoreKeys{Slot: "payments", Node: "node2", Keys: []string{"key-9"}}, operators},
		"seat.remove":               {&commands.RemoveSeat{Slot: "payments", Node: "node2"}, operators},
		model.ActSeatAdmit:          {&commands.AdmitSeat{Slot: "payments", Node: "node2", Serial: "200"}, operators},
		model.ActSlotSettings:       {&commands.SetSlotSettings{Slot: "payments", Uses: model.Uses(), Accounts: model.AllAccounts}, operators},
		commands.ActSlotWrappingKey: {&commands.SetWrappingKey{Slot: "payments"}, operators},
		commands.ActSlotIsolate:     {&commands.SetIsolation{Slot: "payments"}, operators},
		commands.ActSlotForget:      {&commands.ForgetSlot{Slot: "payments"}, operators},
		model.ActSeatLevel:          {&commands.SetLevel{Slot: "payments", Node: "node2", Serial: "200", Level: 3}, operators},
		"seat.leave":                {&commands.LeaveSlot{Slot: "payments", Serial: "100"}, nodes},
		"keys.report":               {&commands.ReportKeys{Slot: "payments", Complete: true}, nodes},
		"data.report":               {&commands.ReportData{Slot: "payments"}, nodes},
		"package.record":            {&commands.RecordPackage{Package: testPackage("pkg-2", "node2")}, both},
		"package.receipt":           {&commands.RecordReceipt{Package: "pkg-3"}, both},
		"receipt.bring":             {&commands.BringReceipt{Package: "pkg-3", Slot: "payments", Receipt: model.Receipt{Node: "node2", Imported: 1}}, operators},
		"package.undelivered":       {&commands.RefusePackage{Package: "pkg-3", Reason: "no"}, nodes},
		"account.put":               {&commands.PutAccount{Name: "berta", Hash: testHash, Roles: everyRole, New: true}, operators},
		"account.password":          {&commands.SetPassword{Hash: testHash}, []string{"account"}},
		"account.key":               {samples.FirstKey("anna"), []string{"account"}},
		"account.bind":              {&commands.BindAccount{Name: "anna", Subject: "subject", Key: samples.PublicKey("session")}, []string{"account"}},
		"account.groups":            {&commands.ReportGroups{Name: "anna", Issuer: testIssuer, Subject: "subject"}, nodes},
		"provider.set":              {testProvider(testIssuer), operators},
		"provider.remove":           {&commands.RemoveProvider{}, operators},
		"account.reset":             {&commands.ResetPassword{Name: "otto", Hash: testHash}, operators},
		"account.remove":            {&commands.RemoveAccount{Name: "clara"}, operators},
		"app.put":                   {&commands.PutApp{App: model.App{Name: "nginx", Restart: model.Restart{Kind: model.RestartNone}}}, operators},
		"app.remove":                {&commands.RemoveApp{Name: "ejbca"}, operators},
		"app.run":                   {&commands.ReportRun{App: "ejbca", Run: model.Run{OK: true}}, nodes},
		"certificate.keep":          {&commands.KeepCertificate{Record: model.CertificateRecord{Slot: "payments", Key: "key-1", As: model.KeptPurpose}}, nodes},
		"notices.record":            {&commands.RecordNotices{Version: 1}, nodes},
		"app.turn":                  {&commands.TakeTurn{App: "ejbca", Way: model.TurnSafe, Seconds: 150}, nodes},
		model.ActSigningAdd:         {&commands.AddClient{Client: testClient("build")}, operators},
		model.ActSigningChange:      {changeOf("build", func(*commands.ChangeClient) {}), operators},
		"signing.resume":            {&commands.ReopenClient{Name: "build", Slot: "payments"}, operators},
		model.ActSigningOpen:        {&commands.OpenClient{Name: "build", Slot: "payments", Seconds: 1800}, operators},
		model.ActSigningClose:       {&commands.CloseClient{Name: "build", Slot: "payments"}, operators},
		"signing.end-period":        {&commands.EndPeriod{Client: "build"}, nodes},
		"signing.revoke":            {&commands.RevokeClient{Name: "build", Slot: "payments"}, operators},
		"signing.code":              {newCode("app", "payments"), operators},
		"signing.enroll":            {enrolls("app").cmd, nodes},
		"signing.renew":             {renews("app").cmd, nodes},
		"signing.agent":             {reportsAgent("app").cmd, nodes},
		"signing.copies":            {reportsCopies(copyOf("pod-1", "pods", 0)).cmd, nodes},
		model.ActUse:                {usesOf("", testUse("use-1", "build")).cmd, nodes},
		"signing.contacts":          {&commands.ReportContacts{Clients: []model.ClientContact{{Client: "app"}}}, nodes},
		"signing.report": {&commands.ReportSigned{Client: "build", Since: epoch,
			Keys: []model.SignedKey{{Key: "key-1", Label: "ca-2026", Count: 1}}}, nodes},
		"act.begin": {&commands.BeginAct{ID: "act-3", Act: "slot.activate", Object: "slot/payments", Permission: model.MayActivate}, operators},
		"act.end":   {&commands.EndAct{ID: "act-9", Result: model.Done}, append(slices.Clone(both), "client")},
		"act.record": {&commands.RecordAct{Actor: anna,
			Begin: &commands.BeginAct{ID: "act-3", Act: "slot.activate", Object: "slot/payments", Permission: model.MayActivate}}, nodes},
		"audit.sign":               {&commands.SignAudit{Seq: 2, Hash: base.Audit[1].Hash, Signer: signerOf("node1"), Statement: "eyJ.c.s"}, nodes},
		"note":                     {&commands.RecordNote{Actor: anna, Act: model.NoteLogin, Object: "account/anna", Result: model.Done}, nodes},
		model.ActPolicySet:         {&commands.SetPolicy{Act: "node.remove", Needs: 1, Role: model.Auditor}, operators},
		"policy.remove":            {&commands.RemovePolicy{Act: "key.destroy"}, operators},
		commands.ActPolicyAdoptSet: {commands.AdoptSet(twoPerson, ""), operators},
		commands.ActPolicyLeaveSet: {&commands.LeavePolicySet{PolicySetChange: model.PolicySetChange{Set: model.TwoPerson, Acts: []string{model.ActKeyDestroy}}},
			operators},
		"approval.request":  {asks("approval-9", "node1", anna, destroyKey("act-9", "ca-2027")).cmd, operators},
		"approval.approve":  {&commands.Approve{ID: "approval-3", Hash: base.Approvals["approval-3"].Hash}, nil}, // anna asked for it
		"approval.reject":   {&commands.Reject{ID: "approval-3"}, nil},
		"approval.withdraw": {&commands.Withdraw{ID: "approval-3"}, []string{"account"}},

		model.ActRecoveryCode:    {testRecoveryCode("one", ""), operators},
		"backup.plan":            {&commands.SetBackupPlan{Every: 24}, operators},
		model.ActDestinationSet:  {&commands.SetDestination{Destination: model.Destination{Name: "vault", Address: "/mnt/vault"}}, operators},
		"destination.remove":     {&commands.RemoveDestination{Name: "s3"}, operators},
		model.ActRecipientSet:    {&commands.SetRecipient{Recipient: testRecipient("chat")}, operators},
		"recipient.remove":       {&commands.RemoveRecipient{Name: "pki"}, operators},
		"backup.report":          {&commands.ReportBackups{}, nodes},
		model.ActEscrowMaster:    {&commands.AddMaster{Key: "master-3", Slot: "vault", Label: "m", Public: masterPoint}, operators},
		"escrow.activate":        {&commands.ActivateMaster{Key: "master-2"}, operators},
		"escrow.master-gone":     {&commands.RemoveMaster{Key: "master-2"}, operators},
		"escrow.default":         {&commands.SetEscrowSlot{Slot: "vault"}, operators},
		model.ActEscrowPut:       {testEscrowed("key-1", "master-1"), operators},
		commands.ActEscrowVerify: {&commands.ReportEscrowed{Results: []model.EscrowResult{{Key: "key-2", Copy: model.Escrowed{}.Digest()}}}, nodes},
		"escrow.drop":            {&commands.DropEscrowed{Key: "key-2", Label: "key-2"}, operators},
		"backup.keys":            {&commands.ReportBackedUp{Slot: "payments"}, nodes},
		"domain.officers":        {&commands.RelockOfficers{Slot: "payments"}, nil},         // only within a ceremony
		"domain.set":             {testDomain("0123456789abcdef0123456789abcdef", ""), nil}, // only within a ceremony: see domains_test.go
		"backup.drilled":         {&commands.RecordDrill{Drill: testDrill("drill-1")}, nodes},
		"backup.card":            {&commands.PutBackupCard{Point: testCard(9), Holder: "Otto"}, operators},
		"backup.card-gone":       {&commands.RemoveBackupCard{Point: testCard(3)}, operators},
		model.ActBackupCards: {&commands.ProtectBackups{Need: 2, Cards: [][]byte{testCard(1), testCard(2)}, Lock: []byte("another"),
			Replaces: base.Backup.Cards.Digest()}, operators},

		"destruction.withdraw":     {&commands.WithdrawDestruction{Slot: "payments", Key: "key-8"}, operators},
		"destructions.forget":      {&commands.ForgetDestroyed{Before: epoch}, operators},
		commands.ActBackupRollback: {&commands.ReportRollback{Later: testPoint()}, nodes},
		commands.ActReturned:       {&commands.ReportReturn{Until: epoch}, nodes},
		commands.ActBackupProved:   {testProved(1, strings.Repeat("1", 64), "key-1"), nodes},
		commands.ActBackupCarry:    {carries(1, "safe").cmd, operators},
		commands.ActBackupForget:   {forgets(1, "").cmd, operators},
		"backup.tested": {&commands.ReportTested{Slot: "payments", Opens: strings.Repeat("1", 64), Result: model.TestVerified,
			Keys: []string{"key-1"}}, nodes},

		"import-key.record": {&commands.RecordImportKey{Slot: "payments", Key: testImportKey(1)}, nodes},
		"import-key.report": {&commands.ReportImportKeys{Slot: "payments", Serial: "100"}, nodes},

		model.ActCertificateRevoke: {revokes("1f", 1).cmd, operators},
		"certificate.record": {&commands.RecordIssued{Certificate: model.IssuedCertificate{Slot: "payments", Key: "key-1", Issuer: "name", Serial: "1f"}},
			nodes},
		model.ActCRLSet:     {listsOn(testList, false), operators},
		model.ActCRLConfirm: {&commands.ConfirmCRL{Of: testList}, operators},
		model.ActCRLWatch:   {watches(1), operators},
		model.ActCRLUnwatch: {&commands.UnwatchCRL{Slot: "payments", Issuer: "root"}, operators},
		"crl.report":        {&commands.ReportCRL{Slot: "payments", Issuer: "root"}, nodes},
		"crl.reserve":       {reserves(base, "node1", "1").cmd, nodes},
		"crl.store":         {stores(base, "node1", "1").cmd, nodes},
		"crl.stage":         {&commands.StageCRL{Of: testList, Part: model.CRLPart{Act: "act-2"}}, nodes},
		"crl.merge":         {&commands.ImportCRL{Of: testList, Act: "act-2", List: model.SignedCRL{DER: []byte{1}, Issuer: "name"}}, nodes},

		"risk.accept":   {acceptsRisk("a"), operators},
		"risk.withdraw": {&commands.WithdrawRisk{Risk: testRisk}, operators},
		"risk.lapse":    {&commands.LapseRisk{Risk: testRisk, Facts: []string{"a"}}, nodes},

		commands.ActRestoreDismiss: {&commands.DismissItem{Item: model.ItemNodes, Reason: "one is enough"}, operators},
		model.ActExportAdopt:       {&commands.AdoptExported{Slot: "payments"}, nodes},
		commands.ActRestoreExpect:  {&commands.ExpectKeys{Slot: "payments", File: "later.tar"}, nodes},
		commands.ActRestoreFinish:  {&commands.FinishRestore{}, nodes},

		commands.ActAPITokenCreate: {testAPIToken("anna", "ci"), []string{"account"}},
		commands.ActAPITokenRevoke: {&commands.RevokeAPIToken{Account: "otto", ID: "ci.00000000"}, operators},

		"account.lock":         {&commands.ReportLock{Name: "anna", Tries: 10, Until: epoch.Add(time.Hour)}, nodes},
		"account.unlock":       {&commands.UnlockAccount{Name: "otto"}, operators},
		"account.end-sessions": {&commands.EndSessions{Name: "otto"}, operators},
		"factor.totp":          {&commands.SetTOTP{Name: "anna", Salt: make([]byte, model.MinSalt), Sealed: make([]byte, 48)}, []string{"account"}},
		"factor.passkey":       {&commands.AddPasskey{Name: "anna", Passkey: testPasskey("two")}, []string{"account"}},
		"factor.certificate":   {&commands.AddCertificate{Name: "otto", Certificate: testCertificate(2)}, operators},
		"factor.remove":        {&commands.RemoveFactor{Name: "otto", Factor: model.FactorTOTP}, operators},
		"factor.used":          {&commands.ReportFactor{Name: "anna", Factor: model.FactorTOTP, Counter: 101}, nodes},
		"custodian.put":        {&commands.PutCustodian{Account: "anna", Key: "key-9", Public: []byte{4}, Sealed: testSealed}, []string{"account"}},
		"custodian.card":       {&commands.AddCustodianCard{Account: "anna", Point: testCard(7)}, []string{"account"}},
		"custodian.card-gone":  {&commands.RemoveCustodianCard{Account: "frida", Point: testCard(7)}, operators},
		"custodian.hand-over":  {&commands.HandOverCard{Point: testCard(7), Account: "anna"}, operators},
		"custody.put": {&commands.PutSplit{Slot: "payments", Base: testSplit(1, 2, "frida", "greta").ID,
			Split: testSplit(2, 2, "frida", "greta")}, operators},
		"custody.remove": {&commands.RemoveSplit{Slot: "payments", Split: "split-9"}, operators},
		"seat.carry":     {&commands.CarrySeat{Slot: "payments", Serial: "100"}, operators},
	}
	if got, want := slices.Sorted(maps.Keys(cases)), slices.Sorted(maps.Keys(commands.Kinds)); !slices.Equal(got, want) {
		t.Fatalf("cases for %v, kinds are %v", got, want)
	}
	commands := map[string]commands.Command{}
	for kind, c := range cases {
		commands[kind] = c.cmd
	}
	t.Run("roles", func(t *testing.T) { wantPermissions(t, base, commands) })
	for kind, c := range cases {
		for who, st := range actors {
			st.cmd = c.cmd
			next, err := try(t, base, st)
			denied := err != nil && model.AsError(err).Code == model.Denied
			if denied == slices.Contains(c.may, who) {
				t.Errorf("%s by %s: %v", kind, who, err)
			}
			if denied && next.Audit[len(next.Audit)-1].Result != model.Refused {
				t.Errorf("%s by %s was denied and not audited", kind, who)
			}
		}
	}
}

// Before there is a cluster, nothing is allowed but making it, on the node itself.
func TestAuthorizeBeforeCluster(t *testing.T) {
	empty := new(state.State)
	for _, a := range []model.Actor{console, daemon1} {
		if err := state.Authorize(empty, a, "node1", model.MayCreateCluster, ""); err != nil {
			t.Errorf("%s cannot make a cluster: %v", a, err)
		}
		wantCode(t, state.Authorize(empty, a, "node1", model.MayView, ""), model.Denied)
	}
	wantCode(t, state.Authorize(empty, anna, "node1", model.MayCreateCluster, ""), model.Denied)
	wantCode(t, state.Authorize(empty, daemon2, "node1", model.MayCreateCluster, ""), model.Denied)
	wantCode(t, state.Authorize(play(t, empty, founding()...), console, "node1", "fly", ""), model.Denied)
}

// An account loses its permissions with the command that removes it, not a moment later.
func TestAuthorizeAtIndex(t *testing.T) {
	s := play(t, new(state.State), founding()...)
	s = playApproved(t, s,
		step{"node1", anna, &commands.PutAccount{Name: "berta", Hash: testHash, Roles: everyRole, New: true}},
		step{"node1", model.Actor{Kind: model.ByAccount, Name: "berta"}, &commands.RemoveAccount{Name: "anna"}})
	_, err := try(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "berta"}})
	wantCode(t, err, model.Denied)
}

// Each operator's act leaves one entry; reports leave one only when something changed that people care about.
func TestAuditTrail(t *testing.T) {
	s := play(t, new(state.State), history()...)
	var got []string
	for i, e := range s.Audit {
		if e.Seq != uint64(i+1) {
			t.Errorf("entry %d has the number %d", i, e.Seq)
		}
		got = append(got, strings.TrimSpace(strings.Join([]string{e.Actor.String(), e.Act, e.Object, e.Result, e.Detail, e.ActID}, " ")))
	}
	want := []string{
		"console/root cluster.create cluster/c1 done Test",
		"console/root account.put account/anna done new, security-officer; crypto-officer",
		"account/anna invite.add invite/00000000 done",
		"node/node1 node.admit node/node8 done node8.example:8441",
		"node/node8 node.connect node/node8 done connected",
		"node/node8 seat.put slot/gone done token 800 of softhsm2, mode generated",
		"console/root node.remove node/node8 done left behind; 1 key of it on no node that stays",
		"console/root cluster.force generation/generation-2 done agreed by anna",
		"console/root key.vanished slot/gone failed key ca-2026 (key-gone), last on node/node8: node-removed",
		"account/anna invite.add invite/00000000 done",
		"node/node1 node.admit node/node2 done node2.example:8441",
		"node/node2 node.connect node/node2 done connected",
		"account/anna invite.add invite/00000000 done",
		"node/node1 node.admit node/node3 done node3.example:8441",
		"node/node3 node.connect node/node3 done connected",
		"account/anna factor.totp account/anna done one-time passwords added",
		`account/anna factor.passkey account/anna done passkey "blue key" added`,
		`account/anna factor.certificate account/anna done certificate "smart card" added: ` + testCertificate(1).Fingerprint,
		"node/node1 account.locked account/anna done 10 wrong passwords in a row; takes none before 2026-03-01 13:00:00 UTC",
		"account/anna account.end-sessions account/anna done",
		"account/anna seat.put slot/zones done token 251 of softhsm2, mode generated",
		"account/anna seat.put slot/zones done token 351 of softhsm2, mode generated",
		"account/anna slot.sync slot/zones done keys travel by themselves, deletions follow after 5 seconds",
		"node/node3 key.deleted slot/zones done by another program on node/node3; other nodes follow at 2026-03-01T12:00:30Z, unless somebody keeps it: certificates of ca-2026 (zsk-1), ca-2026 (zsk-5)",
		"node/node2 key.deleted slot/zones done most keys are gone from the token of node/node2 at once, so no other node follows before a person says so: ca-2026 (zsk-1), ca-2026 (zsk-2), ca-2026 (zsk-3) and 1 more",
		"node/node2 key.vanished slot/zones failed key ca-2026 (zsk-4), last on node/node2: deleted",
		"account/anna invite.add invite/00000000 done node4",
		"account/anna trust.set node/node3 done does not trust node/node2",
		"account/anna node.vote node/node3 done does not vote",
		"account/anna seat.put slot/payments done token 100 of softhsm2, mode generated",
		"account/anna seat.put slot/payments done token 200 of softhsm2, mode generated",
		"node/node2 seat.report slot/payments done active to failed: the module does not answer",
		"node/node2 slot.code-differs slot/payments failed the token of node node2 does not take the stored code: another program has changed it; it is not tried again",
		"account/anna slot.rotation slot/payments done every 90 days",
		"account/anna key.accept slot/payments done key ca-2026 (key-2) stays where it is: made for node1",
		"account/anna key.destroy slot/payments done key ca-2026 (key-8) on every node: end of its life",
		"node/node2 key.destroyed slot/payments failed key key-8: the slot is closed",
		"node/node3 key.destroyed slot/payments done key key-8",
		"account/anna package.record package/pkg-1 done 2 keys of slot/payments for node2, node3",
		"node/node2 package.receipt package/pkg-1 done 1 key imported, 2 keys present already, 3 keys failed, 4 keys in conflict: the token is full; cannot keep: start date",
		"account/anna receipt.bring package/pkg-1 done of node/node3: 2 keys imported",
		"account/anna app.put app/database done",
		"account/anna app.put app/ejbca done codes go to files of ejbca, group hsm, mode 0440, those that people hold too",
		"account/anna certificate.request slot/payments started  act-0",
		"account/anna certificate.request slot/payments done  act-0",
		"account/anna slot.activate slot/payments started  act-1",
		"account/anna account.put account/otto done new, disabled, crypto-officer of payments; auditor",
		"console/root account.put account/vera done new, auditor",
		"console/root account.put account/gerd done new, no role",
		"account/anna policy.set policy/account.remove done needs 1 approval by auditor",
		"account/anna approval.request approval/approval-1 done account.remove account/gerd",
		"account/vera approval.approve approval/approval-1 done hash " + s.Approvals["approval-1"].Hash,
		"account/anna account.remove account/gerd done approved as approval-1",
		"account/anna approval.request approval/approval-2 done policy.remove policy/account.remove",
		"account/vera approval.approve approval/approval-2 done hash " + s.Approvals["approval-2"].Hash,
		"account/anna policy.remove policy/account.remove done approved as approval-2",
		"account/anna policy.set policy/key.destroy done needs 1 approval by auditor",
		"account/anna approval.request approval/approval-3 done key.destroy slot/payments: key ca-2026",
		"account/anna slot.activate slot/payments done in 1 s act-1",
		"account/anna key.generate slot/payments started  act-2",
		"account/anna account.locked account/anna refused 5 wrong passwords",
		"account/anna account.put account/frida done new, crypto-user",
		"account/frida custodian.put account/frida done a new custodian key",
		"account/anna account.put account/greta done new, crypto-user",
		"account/greta custodian.put account/greta done a new custodian key",
		"account/anna custody.put slot/payments done generation 1, 2 of frida, greta",
		"account/anna seat.put slot/payments done token 100 of softhsm2, mode shared",
		"account/anna lease.take settings/cluster done",
		"console/root lease.take-over settings/cluster done from account/anna",
		"console/root lease.extend settings/cluster done",
		"console/root settings.set settings/cluster done clocks may be 60 s apart, idle sessions end after 30 min, packages are good for 48 h, notice: For staff only.",
		"account/anna slot.sync slot/payments done keys travel by themselves, nodes node1 node2 node3, only EC, more than 10 keys at once wait, sealed once all have them, ready on 2 nodes, with public data objects",
		"node/node2 hsm.keys-gone slot/payments failed the token of node/node2 has lost 1 key without an order, and has 1 left: ca-2026",
		"node/node2 key.vanished slot/payments failed key ca-2026 (key-9), last on node/node2: deleted",
		"account/anna sync.release slot/payments done 1 key for node2",
		"node/node1 package.record package/pkg-auto done 1 key of slot/payments for node2",
		"node/node2 package.undelivered package/pkg-auto done node1 does not answer",
		"node/node3 key.follow slot/zones done key ca-2026 (zsk-5), which another program has deleted on node/node3 at 2026-03-01T12:00:25Z, is destroyed on node2",
	}
	if !slices.Equal(got, want) {
		t.Errorf("audit trail:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A node that cannot read the log of this cluster is not let in, and none may step back below it.
func TestOldNode(t *testing.T) {
	s := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	for _, name := range []string{"node1", "node2"} {
		n := s.Nodes[name]
		n.Protocol = model.Protocol + 1
		s.Nodes = cow.With(s.Nodes, name, n)
	}
	s = play(t, s, step{"node1", anna, &commands.AddInvite{Hash: testInvite(3), Seconds: 3600}})
	_, err := try(t, s, step{"node1", daemon1, &commands.AdmitNode{Invite: testInvite(3), Node: testNode("node3")}})
	wantCode(t, err, model.Upgrade)
}
