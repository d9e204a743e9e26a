package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// search tries sequences of actions by each role and pair of roles, and shows that it finds the routes which were open before.
const search = "cluster/TestSearchDeep cluster/TestSearchWide cluster/TestSearchFindsOldRoutes"

// promises are the cells "cannot" of the table in docs/design.md, and the tests that try each.
var promises = map[string]string{
	"read labels, certificates or keys":                  "syncpkg/TestPackageHidesNames syncpkg/TestUnseal",
	"change anything unnoticed":                          "syncpkg/TestFlipAnywhere syncpkg/TestCutAnywhere",
	"import it after it has expired (a week by default)": "syncpkg/TestOpenOrder node/TestRefusedPackages",
	"read accounts, codes or the audit log in it":        "backup/TestForeign backup/TestVectors",
	"change a backup unnoticed":                          "backup/TestDamaged backup/TestCutOff",
	"have a cluster of their own restored":               "backup/TestForeign",
	"find codes of manual slots":                         "node/TestSlots cmd/keyferry/TestDemo",
	"test guesses for a slot that requires smart cards":  "cmd/keyferry/TestCardsOpenSlots cmd/keyferry/TestKilledWhileChangingToCards",
	"find private keys":                                  "cmd/keyferry/TestDemo",

	"approve, or create a login, token, signing client or invitation":        "cluster/TestAuthorization cluster/TestAPITokenRefusals internal/api/apiserver/TestServer",
	"use it after it has expired, or after a revocation that the node knows": "cluster/TestAPITokenEnds internal/api/apiserver/TestServer cmd/keyferry/TestRemote",

	"change other keys, or use a right that it lacks":          "cluster/TestClientActs node/signing/TestPKCS11Clients",
	"do what needs approval":                                   search + " cluster/TestClientActs",
	"extend the client":                                        "cluster/TestEnrollment node/signing/TestPKCS11Clients",
	"use its certificate elsewhere, or use keys with it alone": "node/signing/TestPKCS11Clients",

	"renew or replace the credential without a new code": "cluster/TestReplicas node/signing/TestReplicas",

	"get more keys onto a token that waits or was removed":      "cluster/TestGuardedSlot cluster/TestLeaveSlot cluster/TestStolenTokenWaits",
	"find the codes of manual slots in it":                      "node/TestBackupHasNoManualCode",
	"open keys that smart cards protect without enough of them": "hsm/TestLock card/TestRound cluster/TestBackupCards cluster/TestCardsKeepTheirHolders",
	"learn anything of its code":                                "node/custody/TestEverySubset",

	"change people, roles or policies":                                   "cluster/TestAuthorization webconf/TestPermissions",
	"run programs of their own on a node":                                "node/TestRestartCommands node/codefiles/TestSafeWay",
	"hand out codes":                                                     search + " cluster/TestWhoHandsOutCodes",
	"get the keys of a slot that people guard into a token of their own": search + " cluster/TestGuardedSlot node/TestTokenInGuardedSlot",

	"shed the guards of a key by removing its slot, or by restoring or recovering it elsewhere": search + " cluster/TestTokenComesBack cluster/TestUnknownTokenComesBack cluster/TestKeysComeIntoAFreshSlot cluster/TestRemovedTokensStillGuard " +
		"node/TestTakeBackInManualMode node/TestTokenComesBackElsewhere node/TestLevelOutlivesTheSlot node/TestRestoreAfterRemoval node/TestRecoveredKeyKeepsItsPurpose",

	"see or use an isolated slot or anything in it, or approve its requests":                "webconf/TestIsolatedSlot cluster/TestIsolationRefuses cluster/TestOwnPolicies",
	"otherwise export a protected key, even with all packages, backups and the node's data": "node/TestDomainAgainstAThief node/TestDomainOutlivesItsNodes",

	"change their own rights":    "cluster/TestAccountRules",
	"approve their own requests": search + " cluster/TestVotesThatDoNotCount cluster/TestPasswordsOfWhoAsks",
	"change the audit trail":     "cluster/TestChain cluster/TestAuthorization",

	"widen access without the approvals of the policies on that way":               search + " cluster/TestNoWayAroundPolicies cluster/TestCompareMissesNothing cluster/TestForceUnderPolicies node/TestRenameForSigningClient",
	"use a removed node's invitation, approvals or shares for it or its successor": "cluster/TestRemovedNodeNeedsAnotherInvitation cluster/TestRequestsEndWithTheNodesTheyName cluster/TestNamesakeGetsNoShares",
	"approve a request": "cluster/TestWhoMayVote",
	"do what a policy covers without one approval more than an account needs": "cluster/TestConsoleAsks cluster/TestForce",

	"send packages in other nodes' names": "syncpkg/TestTrust node/TestTrustDecides node/TestFalseRecords",
	"connect as another node":             "cluster/TestForwardedIdentity cluster/link/TestLinkRefusesServers cluster/link/TestLinkRefusesClients cluster/TestAdmissionLeavesMembersAlone",
	"make up commands of other nodes unnoticed, or change people, policies and nodes without an alarm or an audit entry": "cluster/TestLeaderCannotSpeakUnnoticed cluster/TestChangesInACopyAreNoticed node/TestForgedCommand",
	"take back what other nodes have signed in the audit trail":                                                          "node/audit/TestVerifyAuditMadeUpOwner node/audit/TestVerifyAuditForged node/audit/TestTrailCheck",
	"have votes count once it is removed":                                                                                "cluster/TestVotesEndWithTheirNode",

	"do more through another node than the account can there":                                       "webconf/TestPermissions webconf/TestOneLogin internal/peer/forward/TestRefusedRequests internal/peer/forward/TestReplay",
	"have a page that another node shows for it run scripts of its choice, or send forms elsewhere": "internal/peer/forward/TestConfine webconf/TestOneLogin",

	"have a useless escrow copy count, if another node has the master escrow key": "cluster/TestVerifiedCopies cluster/TestCopyNeedsItsAct node/TestUselessCopies",

	"without the owner key, get a certificate in another node's name, or for any web site": "node/TestCertifyNobodyTwice identity/TestHosts",

	"with the signed policies of [the guide](guides/trust-in-nodes.md#sign-approvals-with-passkeys): approve without an approver's passkey, or get keys and shares of more slots by any command": "cluster/TestSignedApprovals cluster/TestPasskeyOfAnApprover cluster/TestPoliciesOfTheTrustGuide cluster/TestNoWayAroundPolicies cluster/TestForgedRecovery cluster/TestNamesakeGetsNoShares node/custody/TestSharesForTheirSplit",
}

// TestPromises: each promise of the table has tests that are there, and no promise stands in the table without one.
func TestPromises(t *testing.T) {
	root := filepath.Join("..", "..")
	text, err := os.ReadFile(filepath.Join(root, "docs", "design.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "| who | can | cannot |\n|---|---|---|\n")
	made := map[string]bool{}
	for line := range strings.Lines(table) {
		cells := strings.Split(strings.Trim(strings.TrimSpace(line), "|"), "|")
		if len(cells) != 3 {
			break
		}
		for cannot := range strings.SplitSeq(cells[2], ";") {
			cannot = strings.TrimSpace(cannot)
			made[cannot] = true
			if promises[cannot] == "" {
				t.Errorf("no test tries whether %s can really not %q", strings.TrimSpace(cells[0]), cannot)
			}
		}
	}
	there := testNames(t, root)
	for promise, tests := range promises {
		if !made[promise] {
			t.Errorf("docs/design.md does not promise %q", promise)
		}
		for name := range strings.FieldsSeq(tests) {
			if !there[name] {
				t.Errorf("%q: there is no test %s", promise, name)
			}
		}
	}
}

// testNames are the tests of all packages, as package/TestName.
func testNames(t *testing.T, root string) map[string]bool {
	t.Helper()
	names, test := map[string]bool{}, regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		dir, _ := filepath.Rel(root, filepath.Dir(path))
		for _, m := range test.FindAllSubmatch(source, -1) {
			names[filepath.ToSlash(dir)+"/"+string(m[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
