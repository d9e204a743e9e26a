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
const search = "cluster/fsm/TestSearchDeep cluster/fsm/TestSearchWide cluster/fsm/TestSearchFindsOldRoutes"

// promises are the items under "Cannot" in docs/concepts/security-model.md, and the tests that try each.
var promises = map[string]string{
	"read the keys, their labels or their certificates":       "syncpkg/TestPackageHidesNames syncpkg/TestUnseal",
	"change anything unnoticed":                               "syncpkg/TestFlipAnywhere syncpkg/TestCutAnywhere",
	"import it after it has expired, by default after a week": "syncpkg/TestOpenOrder node/TestRefusedPackages",
	"read the accounts, codes or audit log in a backup":       "backup/TestForeign backup/TestVectors",
	"change a backup unnoticed":                               "backup/TestDamaged backup/TestCutOff",
	"have you restore a cluster of their own":                 "backup/TestForeign",
	"find the codes of manual slots":                          "node/TestSlots cmd/keyferry/TestDemo",
	"test guesses for a slot that requires smart cards":       "cmd/keyferry/TestCardsOpenSlots cmd/keyferry/TestKilledWhileChangingToCards",
	"find the private keys of slots in Keyferry's own files":  "cmd/keyferry/TestDemo",

	"approve, or create an API token or an invitation": "cluster/fsm/TestAuthorization " +
		"cluster/fsm/TestAPITokenRefusals api/apiserver/TestServer",
	"create an account or a client, or change or open a client, unless a person approves": "cluster/fsm/TestWithoutAPolicyOnePersonDecidesForAToken " +
		"cluster/fsm/TestSearchWithTokensUnderSet",
	"get the secret of an account or client that it has requested": "cluster/fsm/TestOwnerCollectsTheSecretOfAClientOnce " +
		"cmd/keyferry/TestPipelineAsksForWhatItMayNotDo",
	"do anything with an API token for one client, except request a period for that client and close it": "api/apiserver/TestServer " +
		"cluster/fsm/TestTokenForOneClientHasNoPermission",
	"use the token after it has expired, or on a node that knows of its revocation": "cluster/fsm/TestAPITokenEnds " +
		"api/apiserver/TestServer cmd/keyferry/TestRemote",

	"change other keys, or use a right that the client lacks":                                 "cluster/fsm/TestClientActs node/clients/signing/TestPKCS11Clients",
	"do what needs approval":                                                                  search + " cluster/fsm/TestClientActs",
	"extend the client's validity":                                                            "cluster/fsm/TestEnrollment node/clients/signing/TestPKCS11Clients",
	"wrap a key of the token, or read a key that it has wrapped":                              "node/TestDataKeys",
	"use the client's certificate for anything else, or use keys with it but without the PIN": "node/clients/signing/TestPKCS11Clients",

	"use keys on a node that knows that the client is closed, even with a request that was waiting": "node/clients/signing/TestClosedClient " +
		"node/clients/signing/TestClosingStopsWaitingRequests cmd/keyferry/TestSigningInPeriods",
	"use keys after the client's period, even on a node that is cut off or restarted": "node/base/period/TestEndOfPeriod " +
		"node/clients/signing/TestPeriodEndsOnTheNode cmd/keyferry/TestSigningInPeriods",
	"open a client, extend its period, or give a closed client more, without the approvals for adding a client": search +
		" cluster/fsm/TestOpeningNeedsApproval cluster/fsm/TestClosedClientGainsNothingUnapproved " +
		"cluster/fsm/TestClosingEndsRequestsToOpen cluster/fsm/TestNothingElseOpensClient",

	"renew or replace the credential without a new enrollment code": "cluster/fsm/TestReplicas node/clients/signing/TestReplicas",

	"get more keys onto a token that was removed, or waits to be admitted": "cluster/fsm/TestGuardedSlot " +
		"cluster/fsm/TestLeaveSlot cluster/fsm/TestStolenTokenWaits",
	"find the codes of manual slots in the backup": "node/TestBackupHasNoManualCode",
	"open keys that smart cards protect, without enough of the cards": "hsm/TestLock card/TestRound " +
		"cluster/fsm/TestBackupCards cluster/fsm/TestCardsKeepTheirHolders",
	"learn anything about its code": "node/slots/custody/TestEverySubset",

	"change people, roles or policies":                                        "cluster/fsm/TestAuthorization webconf/TestPermissions",
	"run programs of their own on a node":                                     "node/TestRestartCommands node/slots/codefiles/TestSafeWay",
	"hand out authentication codes":                                           search + " cluster/fsm/TestWhoHandsOutCodes",
	"get the keys of a slot whose code people hold into a token of their own": search + " cluster/fsm/TestGuardedSlot node/TestTokenInGuardedSlot",

	"strip a key of its protections by removing its slot, or by restoring or recovering it elsewhere": search +
		" cluster/fsm/TestTokenComesBack cluster/fsm/TestUnknownTokenComesBack " +
		"cluster/fsm/TestKeysComeIntoAFreshSlot cluster/fsm/TestRemovedTokensStillGuard " +
		"node/TestTakeBackInManualMode node/TestTokenComesBackElsewhere node/TestLevelOutlivesTheSlot " +
		"node/TestRestoreAfterRemoval node/TestRecoveredKeyKeepsItsPurpose",

	"see or use an isolated slot or anything in it, or approve its requests": "webconf/TestIsolatedSlot " +
		"cluster/fsm/TestIsolationRefuses cluster/fsm/TestOwnPolicies",
	"export a protected key in any other way, even with all packages, " +
		"all backups and the node's data": "node/TestDomainAgainstAThief node/TestDomainOutlivesItsNodes",

	"get or use a key, approve, or obtain a passkey, link, API token or other secret": "cluster/fsm/TestSearchAsProvider " +
		"cluster/fsm/TestProviderAloneOpensLittle cluster/fsm/TestLinks webconf/TestCompanyLogin",
	"lock out the last security officer, or prevent a restore": "cluster/fsm/TestRestoreNeedsNoProvider",

	"change their own rights":    "cluster/fsm/TestAccountRules",
	"approve their own requests": search + " cluster/fsm/TestVotesThatDoNotCount cluster/fsm/TestPasswordsOfWhoAsks",
	"change the audit log":       "cluster/fsm/TestChain cluster/fsm/TestAuthorization",

	"widen access without the approvals of the policies that cover it": search +
		" cluster/fsm/TestNoWayAroundPolicies cluster/fsm/TestCompareMissesNothing " +
		"cluster/fsm/TestForceUnderPolicies node/TestRenameForSigningClient",
	"go on using an invitation, enrollment code, open export or waiting request " +
		"after losing the right to create it": "cluster/fsm/TestHandoutsEndWithTheirRight cluster/fsm/TestEndedHandoutsAreRecordedAndStayEnded",
	"get a key out of a rehearsal through Keyferry": "cluster/fsm/TestRehearsalRefusesWhatIsNoPartOfARestore node/TestRehearsal",
	"use a removed node's invitation, approvals or shares, for that node or its successor": "cluster/fsm/TestRemovedNodeNeedsAnotherInvitation " +
		"cluster/fsm/TestRequestsEndWithTheNodesTheyName cluster/fsm/TestNamesakeGetsNoShares",
	"approve a request": "cluster/fsm/TestWhoMayVote",
	"do what a policy covers without one approval more than an account needs": "cluster/fsm/TestConsoleAsks cluster/TestForce",

	"send packages in the names of other nodes": "syncpkg/TestTrust node/TestTrustDecides node/TestFalseRecords",
	"connect as another node": "cluster/TestForwardedIdentity cluster/link/TestLinkRefusesServers " +
		"cluster/link/TestLinkRefusesClients cluster/fsm/TestAdmissionLeavesMembersAlone",
	"make up commands of other nodes unnoticed, or change people, policies and nodes with neither an alert " +
		"nor an audit entry": "cluster/TestLeaderCannotSpeakUnnoticed cluster/fsm/TestChangesInACopyAreNoticed node/TestForgedCommand",
	"take back what other nodes have signed in the audit log": "node/audit/TestVerifyAuditMadeUpOwner " +
		"node/audit/TestVerifyAuditForged node/audit/TestTrailCheck",
	"have its votes count once it is removed": "cluster/fsm/TestVotesEndWithTheirNode",

	"do more through another node than the account can do there": "webconf/TestPermissions " +
		"webconf/TestOneLogin node/members/forward/TestRefusedRequests node/members/forward/TestReplay",
	"run scripts of its choice in a page that another node shows for it, " +
		"or have that page send forms elsewhere": "node/members/forward/TestConfine webconf/TestOneLogin",

	"pass off a useless copy in escrow as verified, if another node has the master escrow key": "cluster/fsm/TestVerifiedCopies " +
		"cluster/fsm/TestCopyNeedsItsAct node/TestUselessCopies",

	"get a certificate in another node's name, or for any web site, without the owner key": "node/TestCertifyNobodyTwice identity/TestHosts",

	"approve without an approver's password or passkey, or use an approval again for another request": "cluster/fsm/TestApprovalNeedsItsApproversSignature " +
		"cluster/fsm/TestSearchAsRoot",
	"give an approver's account a password, signing key or passkey without that account's password or the approvals of the policy": "" +
		"cluster/fsm/TestKeysThatApproveNeedAProof cluster/fsm/TestNewPasswordsOfApproversNeedApproval",
	"approve without an approver's passkey, or get the keys and shares of more slots by any command": "cluster/fsm/TestSignedApprovals " +
		"cluster/fsm/TestPasskeyOfAnApprover cluster/fsm/TestPoliciesOfTheTrustGuide cluster/fsm/TestNoWayAroundPolicies " +
		"cluster/fsm/TestForgedRecovery cluster/fsm/TestNamesakeGetsNoShares node/slots/custody/TestSharesForTheirSplit",
}

// cannotList matches a line that begins with "Cannot", and the list below it.
var cannotList = regexp.MustCompile(`(?m)^Cannot\b.*\n((?:- .*\n)*)`)

// TestPromises: each promise of the security model has tests, and these tests exist.
func TestPromises(t *testing.T) {
	root := filepath.Join("..", "..")
	text, err := os.ReadFile(filepath.Join(root, "docs", "concepts", "security-model.md"))
	if err != nil {
		t.Fatal(err)
	}

	made := map[string]bool{}
	for _, list := range cannotList.FindAllStringSubmatch(string(text), -1) {
		if list[1] == "" {
			t.Errorf("no list follows %q", list[0])
		}
		for item := range strings.Lines(list[1]) {
			cannot := strings.TrimSpace(strings.TrimPrefix(item, "- "))
			made[cannot] = true
			if promises[cannot] == "" {
				t.Errorf("no test tries whether an attacker can really not %q", cannot)
			}
		}
	}

	there := testNames(t, root)
	for promise, tests := range promises {
		if !made[promise] {
			t.Errorf("the security model does not promise %q", promise)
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
	names := map[string]bool{}
	test := regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)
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
