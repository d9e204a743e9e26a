package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// promises are the cells "cannot" of the table in docs/design.md, and the tests that try each.
var promises = map[string]string{
	"read labels, certificates or keys":                                  "syncpkg/TestPackageHidesNames syncpkg/TestUnseal",
	"change anything unnoticed":                                          "syncpkg/TestFlipAnywhere syncpkg/TestCutAnywhere",
	"import it after it has expired (a week by default)":                 "syncpkg/TestOpenOrder node/TestRefusedPackages",
	"read accounts, codes or the audit log in it":                        "backup/TestForeign backup/TestVectors",
	"change a backup unnoticed":                                          "backup/TestDamaged backup/TestCutOff",
	"have a cluster of their own restored":                               "backup/TestForeign",
	"find codes of manual slots":                                         "node/TestSlots cmd/keyferry/TestDemo",
	"find private keys":                                                  "cmd/keyferry/TestDemo",
	"send packages in other nodes' names":                                "syncpkg/TestTrust node/TestTrustDecides node/TestFalseRecords",
	"change the audit trail of others":                                   "node/audit/TestVerifyAuditForged node/audit/TestTrailCheck",
	"change their own rights":                                            "cluster/TestAccountRules",
	"approve their own requests":                                         "cluster/TestVotesThatDoNotCount cluster/TestPasswordsOfWhoAsks",
	"hand out codes by an act that a policy covers":                      "cluster/TestNoWayAroundPolicies cluster/TestWhoHandsOutCodes",
	"change the audit trail":                                             "cluster/TestChain cluster/TestAuthorization",
	"change people, roles or policies":                                   "cluster/TestAuthorization webconf/TestPermissions",
	"run programs of their own on a node":                                "node/TestRestartCommands node/codefiles/TestSafeWay",
	"hand out codes":                                                     "cluster/TestWhoHandsOutCodes",
	"get the keys of a slot that people guard into a token of their own": "cluster/TestGuardedSlot node/TestTokenInGuardedSlot",
	"learn anything of its code":                                         "node/custody/TestEverySubset",

	"where policies ask for approvals signed with passkeys: approve in others' names, or get keys and shares of more slots": "cluster/TestSignedApprovals cluster/TestPasskeyOfAnApprover cluster/TestNoWayAroundPolicies cluster/TestForgedRecovery node/custody/TestSharesForTheirSplit",
	"make up commands or changes of the state unnoticed":                                                                    "cluster/TestLeaderCannotSpeakUnnoticed cluster/TestChangesInACopyAreNoticed node/TestForgedCommand",
	"connect as another node": "cluster/TestForwardedIdentity cluster/link/TestLinkRefusesServers cluster/link/TestLinkRefusesClients",
	"get a certificate in another node's name, or for any web site": "node/TestCertifyNobodyTwice identity/TestHosts",
	"have votes count once it is removed":                           "cluster/TestVotesEndWithTheirNode",
	"take back what other nodes have signed":                        "node/audit/TestVerifyAuditMadeUpOwner node/audit/TestVerifyAuditForged node/audit/TestTrailCheck",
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
