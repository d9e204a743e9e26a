package fsm

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
)

// epoch is when test histories begin; entry i comes i seconds later.
var epoch = samples.Epoch

// Clock returns the time of the last command.
func Clock(s *state.State) time.Time { return epoch.Add(time.Duration(s.Index) * time.Second) }

func identityOf(name string) *x509.Certificate { return samples.Identity(name) }

// testNode is a good Node called name.
func testNode(name string) model.Node {
	cert := identityOf(name)
	return model.Node{Name: name, Serial: "admin-" + name, PeerAddress: name + ".example:8441", WebURL: "https://" + name + ".example",
		Version: "1.0", Protocol: model.Protocol, Identity: cert.Raw, Key: model.KeyHash(cert), Protector: model.ByTPM}
}

func testSeat(serial string) model.Seat {
	return model.Seat{Module: "softhsm2", Serial: serial, Mode: model.Generated, State: model.Active, Receiver: "eyJ.x.y", MinCode: 4, MaxCode: 255,
		CodeFacts: model.CodeFacts{CodeSince: epoch, Opened: epoch.Add(time.Second), OpenedBy: "account/anna", ClosedBy: "account/bert", Kept: true}}
}

func testHeld(fp string) model.Held {
	return model.Held{Fingerprint: fp, Class: model.PrivateKey, Type: "EC P-384", ID: "a1b2", Label: "ca-2026", Traits: "u1 p4",
		Extractable: true, Sensitive: true,
		Obstacle: "none, in truth", Certificates: 1, Certs: model.Certs(strings.Repeat("ce", model.CertDigestLength/2)), Stored: "00ff",
		StoredSince: epoch, Use: model.UseCA}
}

func testPackage(id string, receivers ...string) model.Package {
	return model.Package{ID: id, Slot: "payments", Receivers: receivers, Keys: []string{"key-1", "key-2"},
		SHA256: strings.Repeat("ab", 32), Head: strings.Repeat("cd", 32), Size: 4096, Expires: epoch.Add(24 * time.Hour)}
}

const testHash = samples.PasswordHash

func testInvite(n int) string { return samples.InviteHash(n) }

// everyRole is for actors that need them all.
var everyRole = []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer}}

// paymentsOnly is a role for one slot.
var paymentsOnly = []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"payments"}}, {Role: model.Auditor}}

// Actors of the test histories.
var (
	anna    = model.Actor{Kind: model.ByAccount, Name: "anna"}
	console = model.Actor{Kind: model.ByConsole, Name: "root"}
	daemon1 = model.Actor{Kind: model.ByNode, Name: "node1"}
	daemon2 = model.Actor{Kind: model.ByNode, Name: "node2"}
)

// step is one entry of a test history.
type step struct {
	node  string
	actor model.Actor
	cmd   commands.Command
}

// founding makes a cluster of node1, with the account anna.
func founding() []step {
	return []step{
		{"node1", console, &commands.CreateCluster{ID: "c1", Name: "Test", Owner: identityOf("owner").Raw, Node: testNode("node1")}},
		{"node1", console, &commands.PutAccount{Name: "anna", FullName: "Anna Andersson", Hash: testHash, Roles: everyRole, New: true}},
	}
}

// admission lets a node in.
func admission(name string, n int) []step {
	return []step{
		{"node1", anna, &commands.AddInvite{Hash: testInvite(n), Seconds: 3600}},
		{"node1", daemon1, &commands.AdmitNode{Invite: testInvite(n), Node: testNode(name)}},
		{name, model.Actor{Kind: model.ByNode, Name: name}, &commands.ConnectNode{Status: model.Connected}},
	}
}

// history makes a State in which every field of every type is set somewhere.
func history() []step {
	steps := append(founding(), admission("node8", 8)...)
	steps = append(steps, forcing()...)
	steps = append(steps, admission("node2", 2)...)
	steps = append(steps, admission("node3", 3)...)
	steps = append(steps, factorHistory()...)
	steps = append(steps, deletionHistory()...)
	steps = append(steps,
		step{"node1", anna, &commands.AddInvite{Hash: testInvite(4), Node: "node4", Seconds: 3600}},
		step{"node1", anna, &commands.SetTrust{Trusting: "node3", Trusted: "node2"}},
		step{"node1", anna, &commands.SetVote{Node: "node3"}},
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node2", daemon2, &commands.ReportSeat{Slot: "payments", State: model.Broken, Reason: "the module does not answer"}},
		step{"node2", daemon2, &commands.ReportSeat{Slot: "payments", State: model.Broken, Reason: "the module does not answer",
			CodeFacts: model.CodeFacts{CodeSince: epoch, CodeRefused: true}}},
		step{"node1", anna, &commands.SetRotation{Slot: "payments", Days: 90}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1"), testHeld("key-2")}, Complete: true, Loose: 1}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1")}}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-8")}}},
		step{"node1", anna, &commands.AcceptKey{Slot: "payments", Key: "key-2", Label: "ca-2026", Reason: "made for node1"}},
		step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-8", Label: "ca-2026", Reason: "end of its life"}},
		step{"node2", daemon2, &commands.ReportDestroyed{Slot: "payments", Key: "key-8", Problem: "the slot is closed"}},
		step{"node3", daemon3, &commands.ReportDestroyed{Slot: "payments", Key: "key-8"}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-8"}}},
		step{"node1", anna, &commands.RecordPackage{Package: testPackage("pkg-1", "node2", "node3")}},
		step{"node2", daemon2, &commands.RecordReceipt{Package: "pkg-1",
			Receipt: model.Receipt{Imported: 1, Present: 2, Failed: 3, Conflicts: 4, Why: "the token is full",
				Unkept: "cannot keep: start date", Statement: "eyJ.r.s"}}},
		step{"node1", anna, &commands.BringReceipt{Package: "pkg-1", Slot: "payments", Receipt: model.Receipt{Node: "node3", Imported: 2}}},
		step{"node1", anna, &commands.PutApp{App: model.App{Name: "database", Restart: model.Restart{Kind: model.RestartNone}}}},
		step{"node1", anna, &commands.PutApp{App: model.App{Name: "ejbca", Slots: []string{"payments"}, Nodes: []string{"node1"}, After: []string{"database"},
			Restart:  model.Restart{Kind: model.RestartSystemd, Target: "ejbca.service"},
			Delivery: model.Delivery{Kind: model.DeliverFile, Owner: "ejbca", Group: "hsm", Mode: model.ModeGroup, Manual: true}}}},
		step{"node1", daemon1, &commands.ReportRun{App: "ejbca",
			Run: model.Run{OK: true, Detail: "in 3 s", Reason: "keys came into slot payments", Did: "systemd unit ejbca.service", Took: 3000, Try: 1, Tries: 4}}},
		step{"node1", daemon1, &commands.TakeTurn{App: "ejbca", Way: model.TurnSafe, Seconds: 150}},
		step{"node1", anna, &commands.BeginAct{ID: "act-0", Act: commands.ActCertificateRequest, Object: "slot/payments", Slot: "payments",
			Permission: model.MayManageKeys}},
		step{"node1", daemon1, &commands.KeepCertificate{Record: model.CertificateRecord{Slot: "payments", Key: "key-1", As: model.KeptRequest,
			DER: [][]byte{{0x30}}, Follows: strings.Repeat("c0", 32), Next: strings.Repeat("c1", 32), Node: "node1", Time: epoch, By: "account/anna"}}},
		step{"node1", anna, &commands.EndAct{ID: "act-0", Result: model.Done}},
		step{"node1", anna, &commands.BeginAct{ID: "act-1", Act: "slot.activate", Object: "slot/payments", Slot: "payments", Permission: model.MayActivate}},
		step{"node1", anna, &commands.PutAccount{Name: "otto", Hash: testHash, Roles: paymentsOnly, New: true, Temporary: true, Disabled: true}},
		person("vera", model.RoleGrant{Role: model.Auditor}),
		person("gerd"),
		step{"node1", anna, &commands.SetPolicy{Act: "account.remove", Needs: 1, Role: model.Auditor}},
		asks("approval-1", "node1", anna, &commands.RemoveAccount{Name: "gerd"}),
		approves("vera", "approval-1", "node1", anna, &commands.RemoveAccount{Name: "gerd"}),
		asks("approval-2", "node1", anna, &commands.RemovePolicy{Act: "account.remove"}),
		approves("vera", "approval-2", "node1", anna, &commands.RemovePolicy{Act: "account.remove"}),
		step{"node1", anna, &commands.SetPolicy{Act: "key.destroy", Needs: 1, Role: model.Auditor}},
		asks("approval-3", "node1", anna, destroyKey("act-3", "ca-2026")),
		step{"node1", anna, &commands.EndAct{ID: "act-1", Result: model.Done, Detail: "in 1 s"}},
		step{"node1", anna, &commands.BeginAct{ID: "act-2", Act: "key.generate", Object: "slot/payments", Permission: model.MayManageKeys}},
		step{"node1", daemon1, &commands.RecordNote{Actor: anna, Act: model.NoteLocked, Object: "account/anna", Result: model.Refused, Detail: "5 wrong passwords"}},
		step{"node1", daemon1, &commands.SignAudit{Seq: 1, Hash: firstHash(), Signer: signerOf("node1"), Statement: "eyJ.c.s"}},
	)
	return append(append(append(steps, sharedHistory()...), settingsHistory()...), syncHistory()...)
}

// testDatum is a data object with a value, or one that cannot travel.
func testDatum(value string) model.Datum {
	d := model.Datum{Application: "shop", Label: "settings", ObjectID: "2a0304", Size: 7}
	if d.Digest = strings.Repeat(value, 64); value == "" {
		d.Obstacle = "it is too large"
	}
	return d
}

// forcing leaves everybody but node1 behind.
func forcing() []step {
	return []step{
		{"node8", model.Actor{Kind: model.ByNode, Name: "node8"}, &commands.PutSeat{Slot: "gone", Seat: testSeat("800")}},
		{"node8", model.Actor{Kind: model.ByNode, Name: "node8"}, &commands.ReportKeys{Slot: "gone", Put: []model.Held{testHeld("key-gone")}}},
		{"node1", console, &commands.ForceRule{Generation: "generation-2", Agreed: []model.Vote{{Account: "anna", Since: epoch, Node: "node1", Time: epoch}}}},
	}
}

// syncHistory has keys travel by themselves: one waits and is released, one is removed, a package is refused.
func syncHistory() []step {
	p := testPackage("pkg-auto", "node2")
	p.Keys, p.Auto = []string{"key-2"}, true
	otherCert := testHeld("key-2")
	otherCert.Certs = model.Certs(strings.Repeat("de", model.CertDigestLength/2))
	return []step{
		{"node1", anna, &commands.SetSync{Slot: "payments",
			Sync: model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2", "node3"}, Types: []string{"EC"}, Most: 10,
				Seal: true, Ready: 2, Data: true}}},
		{"node2", daemon2, &commands.ReportData{Slot: "payments",
			Put: map[string]model.Datum{testInvite(1): testDatum("1"), testInvite(2): testDatum(""), testInvite(3): testDatum("2")}}},
		{"node2", daemon2, &commands.ReportData{Slot: "payments", Remove: []string{testInvite(1)}, Problem: "it is full"}},
		{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-9")}}},
		{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-9"}, LogLosses: true}},
		{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{otherCert}}},
		{"node1", anna, &commands.ReleaseKeys{Slot: "payments", Keys: []string{"key-2"}, Nodes: []string{"node2"}}},
		{"node1", daemon1, &commands.RecordPackage{Package: p}},
		{"node2", daemon2, &commands.RefusePackage{Package: "pkg-auto", Reason: "node1 does not answer"}},
		{"node3", daemon3, &commands.FollowDeletion{Slot: "zones", Key: "zsk-5"}},
	}
}

// deletionHistory has a slot in which deletions follow: node2 loses most of its keys, and node3 one key and certificates.
func deletionHistory() []step {
	bare := testHeld("zsk-1")
	bare.Certificates, bare.Certs = 0, ""
	var keys []model.Held
	for _, fp := range []string{"zsk-1", "zsk-2", "zsk-3", "zsk-4", "zsk-5"} {
		keys = append(keys, testHeld(fp))
	}
	lost := []string{"zsk-1", "zsk-2", "zsk-3", "zsk-4"}
	return []step{
		{"node2", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("251")}},
		{"node3", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("351")}},
		{"node2", anna, &commands.SetSync{Slot: "zones", Sync: model.SyncPolicy{Mode: model.Automatic, Deletions: 5}}},
		{"node2", daemon2, &commands.ReportKeys{Slot: "zones", Put: keys, Complete: true}},
		{"node3", daemon3, &commands.ReportKeys{Slot: "zones", Put: keys, Complete: true}},
		{"node3", daemon3, &commands.ReportKeys{Slot: "zones", Put: []model.Held{bare}, Remove: []string{"zsk-4", "zsk-5"},
			Deleted: []string{"zsk-1", "zsk-5"}, Complete: true}},
		{"node2", daemon2, &commands.ReportKeys{Slot: "zones", Remove: lost, Deleted: lost, Complete: true}},
	}
}

// succession replaces owner and identity keys after history: one owner whole, and then of each what is under way.
func succession() []step {
	under := func(node, owner, name string) step {
		return step{node, model.Actor{Kind: model.ByNode, Name: node},
			&commands.CertifyUnder{Owner: model.CertificateHash(identityOf(owner).Raw), Identity: identityOf(name).Raw, Key: model.KeyHash(identityOf(name))}}
	}
	return slices.Concat([]step{{"node1", anna, &commands.SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 1}},
		{"node1", anna, &commands.SetSlotSettings{Slot: "payments", Name: "Zahlungen", Uses: []string{model.UseCA, model.UseNewCA, model.UseOther},
			Accounts: model.SelectedAccounts, Selected: []string{"vera", "anna"}}}},
		isolationHistory(), theft(), backupHistory(), signingHistory(), escrowHistory(), []step{
			{"node1", daemon1, &commands.ReportSeat{Slot: "payments", State: model.Down, Software: true, NoDestroy: true,
				Wrapping: model.Wrapping{Sends: "ecdh rsa", Opens: "rsa", ReceiverRSA: "eyJ.x.rsa", MLDSA: "ML-DSA-65",
					KeyRing: "projects/pki/locations/global/keyRings/ca"}}},
			{"node1", as("vera"), &commands.SetPassword{Hash: testHash}},
			{"node2", anna, &commands.PutSeat{Slot: "tls", Seat: testSeat("201")}},
			{"node3", daemon3, &commands.PutSeat{Slot: "tls", Seat: manualSeat("301")}}, // waits to take part
			approves("vera", "approval-3", "node1", anna, destroyKey("act-3", "ca-2026")),
			{"node1", anna, destroyKey("act-3", "ca-2026")},
			{"node1", anna, &commands.ReplaceOwner{Owner: identityOf("owner-2").Raw}},
			under("node1", "owner-2", "node1"), under("node2", "owner-2", "node2"), under("node3", "owner-2", "node3"),
			{"node2", anna, &commands.ReplaceIdentity{Identity: identityOf("node2-new").Raw, Key: model.KeyHash(identityOf("node2-new"))}},
			{"node1", anna, &commands.ReplaceOwner{Owner: identityOf("owner-3").Raw}},
			under("node1", "owner-3", "node1"),
			{"node3", daemon3, &commands.PutSeat{Slot: "payments", Seat: testSeat("300")}},
			{"node3", daemon3, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-7")}}},
			{"node3", daemon3, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-7"}}},
			{"node3", daemon3, &commands.LeaveSlot{Slot: "payments", Serial: "300"}},
		}, keylessHistory(), apiTokenHistory(), signedHistory())
}

// backupHistory has a recovery code, and a node that has stored a backup and not the next.
func backupHistory() []step {
	return []step{
		{"node1", anna, testRecoveryCode("one", "")},
		{"node1", anna, &commands.PutBackupCard{Point: testCard(1), Holder: "Anna"}},
		{"node1", anna, &commands.PutBackupCard{Point: testCard(2), Holder: "Bob"}},
		{"node1", anna, &commands.PutBackupCard{Point: testCard(3), Holder: "Carla"}},
		{"node1", anna, &commands.ProtectBackups{Need: 2, Cards: [][]byte{testCard(2), testCard(1)}, Lock: []byte("lock")}},
		{"node1", anna, &commands.SetBackupPlan{Every: 12, At: 3}},
		{"node1", anna, &commands.SetDestination{Destination: model.Destination{Name: "s3", Address: "https://s3.example.com/b", Region: "eu",
			Issuers: "PEM", HostKey: "host",
			PublicKey: "public", KeyAfter: "retired", Secret: testInvite(1)}}},
		{"node1", anna, &commands.SetRecipient{Recipient: testRecipient("pki")}},
		{"node1", daemon1,
			&commands.ReportBackups{Runs: []model.BackupRun{{Target: "nas", Time: epoch, Error: "the disk is full", Good: epoch, File: "keyferry.tar",
				Size: 2, Before: 1, Local: true,
				Opens: "c0de", Guards: "9a4d", Codes: "c0d5", Unlisted: "no answer"}}}},
		{"node1", daemon1, &commands.ReportBackedUp{Slot: "payments",
			Files: []model.StoredBackup{{Target: "nas", File: "keyferry.tar", ID: "backup-1", Created: epoch, Index: 7, Local: true, Under: "1",
				Opens: strings.Repeat("c0", 32), Keys: make([]byte, model.KeyMarkSize)}}}},
		{"node1", daemon1, &commands.RecordDrill{Drill: testDrill("drill-1")}},
		{"node1", daemon1, testNotices()},
	}
}

// signingHistory has a program with a certificate that has signed, one with a token, and a PKCS#11 client.
func signingHistory() []step {
	nightly := testClient("nightly")
	nightly.Token, nightly.Certificate, nightly.Issuer = "", testInvite(71), []byte{0x30, 0}
	stopped := copyOf("pod-1", "pods", 0)
	stopped.Stopped = true
	proxied := testNode("node1")
	proxied.ClientAddress = "node1.example:8443"
	return []step{
		{"node1", daemon1, &commands.SetNode{Node: proxied}},
		{"node1", anna, &commands.AddClient{Client: testClient("build")}},
		{"node1", anna, &commands.AddClient{Client: nightly}},
		{"node1", daemon1, &commands.ReportSigned{Client: "nightly", Since: epoch,
			Keys: []model.SignedKey{{Key: "key-1", Label: "ca-2026", Count: 3}, {Key: "", Label: "", Count: 1}}}},
		{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightSign, model.RightDelete)}}, enrolls("app"), renews("app"),
		{"node1", daemon1,
			&commands.ReportContacts{Clients: []model.ClientContact{{Client: "app", Since: epoch.AddDate(1, 0, 0),
				Contact: model.Contact{Seen: epoch, Used: epoch, WrongPINs: 2, LastWrongPIN: epoch}}}}},
		{"node1", anna, &commands.AddClient{Client: replicasClient("pods")}}, enrolls("pods"), reportsCopies(stopped),
	}
}

// apiTokenHistory has an API token that has done something.
func apiTokenHistory() []step {
	return []step{
		{"node1", anna, testAPIToken("anna", "ci", paymentsOnly[0])},
		{"node1", viaToken("anna", "ci"), &commands.BeginAct{ID: "act-ci", Act: "slot.activate", Object: "slot/payments", Slot: "payments",
			Permission: model.MayActivate}},
	}
}

// testAPIToken creates a token that is valid for a day, and viaToken is who acts with it.
func testAPIToken(account, name string, roles ...model.RoleGrant) *commands.CreateAPIToken {
	id := viaToken(account, name).Token
	return &commands.CreateAPIToken{Account: account, ID: id, Hash: model.CertificateHash([]byte(id)), Roles: roles, Expires: epoch.AddDate(0, 0, 1)}
}

func viaToken(account, name string) model.Actor {
	return model.Actor{Kind: model.ByAccount, Name: account, Token: name + "." + model.CertificateHash([]byte(account))[:8]}
}

// testClient is a good Client called name.
func testClient(name string) model.Client {
	return model.Client{Name: name, Slot: "payments", Keys: []string{"ca-2026"}, Uses: []string{model.UseCA, model.UseOther},
		Token: model.CertificateHash([]byte(name)), Until: epoch.AddDate(1, 0, 0), PerMinute: 60}
}

func testDrill(id string) model.Drill {
	return model.Drill{ID: id, By: "account/anna", Backup: "backup-1", From: "node2", Made: epoch, Proved: 3, Failed: 1, Absent: 2, Excused: 1, Opens: "c0de"}
}

// theft lets node4 in, and declares it stolen.
func theft() []step {
	listed := testPackage("pkg-4", "node2", "node4")
	listed.Listed = epoch
	return append(admission("node4", 44),
		step{"node4", model.Actor{Kind: model.ByNode, Name: "node4"}, &commands.PutSeat{Slot: "payments", Seat: testSeat("400")}},
		step{"node1", anna, &commands.AdmitSeat{Slot: "payments", Node: "node4", Serial: "400"}},
		step{"node4", model.Actor{Kind: model.ByNode, Name: "node4"},
			&commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1"), testHeld("key-4")}, Complete: true}},
		step{"node1", anna, &commands.RecordPackage{Package: listed}},
		step{"node1", anna, &commands.RecordPackage{Package: restoredPackage("key-1")}},
		step{"node1", anna, &commands.RemoveNode{Node: "node4", Stolen: true}},
		step{"node1", anna, &commands.SettleStolen{Record: testNode("node4").Key, Key: "key-4 payments"}},
		step{"node1", anna, &commands.AddInvite{Hash: testInvite(5), Node: "node5", Seconds: 3600}})
}

// signerOf is the hash of the identity that a node signs the trail with.
func signerOf(node string) string { return model.CertificateHash(testNode(node).Identity) }

// as makes an actor of an account.
func as(name string) model.Actor { return model.Actor{Kind: model.ByAccount, Name: name} }

// person makes an account that is there.
func person(name string, roles ...model.RoleGrant) step {
	return step{"node1", console, &commands.PutAccount{Name: name, Hash: testHash, Roles: roles, New: true}}
}

// asks requests approval of what an actor wants to do.
func asks(id, node string, actor model.Actor, cmd commands.Command) step {
	data, err := json.Marshal(cmd)
	if err != nil {
		panic(err)
	}
	return step{node, actor, &commands.RequestApproval{ID: id, Command: cmd.Kind(), Data: data}}
}

// approves is somebody's word on that.
func approves(name, id, node string, actor model.Actor, cmd commands.Command) step {
	hash, _, err := rules.ApprovalHash((&state.State{Cluster: model.Info{ID: "c1"}}), cmd, actor, node)
	if err != nil {
		panic(err)
	}
	return step{"node3", as(name), &commands.Approve{ID: id, Hash: hash}}
}

// destroyKey is an act on an HSM.
func destroyKey(id, key string) *commands.BeginAct {
	return &commands.BeginAct{ID: id, Act: "key.destroy", Object: "slot/payments", Detail: "key " + key, Slot: "payments", Permission: model.MayManageKeys}
}

// firstHash is the hash of the first entry of history.
func firstHash() string {
	st := founding()[0]
	next, err := Next(new(state.State), 1, &commands.LogEntry{Kind: st.cmd.Kind(),
		Meta: model.Meta{Time: epoch.Add(time.Second), Node: st.node, Actor: st.actor}, Command: st.cmd})
	if err != nil {
		panic(err)
	}
	return next.Audit[0].Hash
}

// play applies steps to s, through the encoding of the log, and wants each to succeed.
func play(t testing.TB, s *state.State, steps ...step) *state.State {
	t.Helper()
	for i, st := range steps {
		next, err := try(t, s, st)
		if err != nil {
			t.Fatalf("step %d, %s: %v", i, st.cmd.Kind(), err)
		}
		s = next
	}
	return s
}

// try applies one step to s, through the encoding of the log. Its actor signs what needs a signature.
func try(t testing.TB, s *state.State, st step) (*state.State, error) {
	t.Helper()
	from, signed := signedByActor(s, st)
	next, err := tryAsSent(t, from, signed)
	if err != nil {
		next.Accounts = s.Accounts
	}
	return next, err
}

// tryAsSent is try without the help of the actor.
func tryAsSent(t testing.TB, s *state.State, st step) (*state.State, error) {
	t.Helper()
	if err := model.Check(st.actor.Validate(), st.cmd.Validate()); err != nil {
		t.Fatalf("%s is not valid: %v", st.cmd.Kind(), err)
	}
	index := s.Index + 1
	b, err := commands.EncodeLogEntry(st.cmd, model.Meta{Time: epoch.Add(time.Duration(index) * time.Second), Node: st.node, Actor: st.actor})
	if err != nil {
		t.Fatal(err)
	}
	e, err := commands.DecodeLogEntry(b)
	if err != nil {
		t.Fatal(err)
	}
	next, err := Next(s, index, e)
	if again, _ := commands.EncodeLogEntry(e.Command, e.Meta); !bytes.Equal(again, b) {
		t.Errorf("applying %s changes the command", st.cmd.Kind())
	}
	if err != nil && model.AsError(err).Reason == "" {
		t.Errorf("%s is refused without a code of refusals: %v", st.cmd.Kind(), err)
	}
	return next, err
}

// reasonOf is the code of a refusal, with its values.
func reasonOf(err error) string {
	e := model.AsError(err)
	return strings.TrimSuffix(e.Reason+" "+strings.ReplaceAll(e.Values, model.ValueSeparator, " "), " ")
}

// wantCode checks that err is an *Error of this code, and says something.
func wantCode(t testing.TB, err error, want model.Code) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("error %v, want %v", err, want)
	}
	if e, ok := errors.AsType[*model.Error](err); !ok || e.Message == "" {
		t.Fatalf("error %#v is not an *Error with a message", err)
	}
}
