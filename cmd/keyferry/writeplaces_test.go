package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// What becomes of the act in the middle of which a write fails.
const (
	goesOn = "continues" // nobody has to do anything
	again  = "repeat"    // whoever asked is told, and does it again
)

// ends are what becomes of it for each fault. Anything else than the above is the reason why there can be none.
type ends map[string]string

var (
	alwaysOn    = ends{killedBefore: goesOn, killedAfter: goesOn, errorDone: goesOn, errorNotDone: goesOn, fullDisk: goesOn}
	alwaysAgain = ends{killedBefore: again, killedAfter: again, errorDone: again, errorNotDone: again, fullDisk: again}
	killedAgain = ends{killedBefore: again, killedAfter: again, errorDone: goesOn, errorNotDone: goesOn, fullDisk: goesOn}
	onByName    = ends{killedBefore: goesOn, killedAfter: goesOn, errorDone: goesOn, errorNotDone: goesOn, fullDisk: "needs no space"}
)

// A place is one where a node writes, and what has it write there.
type place struct {
	name   string // as node.Config.Write has it
	when   string
	before func(w *writers)
	act    func(w *writers) error
	after  func(w *writers)
	ends   ends
	why    string // it ends well
}

func (p place) title() string {
	if p.when == "" {
		return p.name
	}
	return p.name + ", " + p.when
}

// faults are those that can be there.
func (p place) faults() (list []string) {
	for _, fault := range writeFaults {
		if end := p.ends[fault]; end == goesOn || end == again {
			list = append(list, fault)
		}
	}
	return list
}

// places is the table. docs/writes.md shows it.
var places = []place{
	{name: "raft log", when: "as a follower", before: (*writers).follow, act: (*writers).command, ends: killedAgain,
		why: "The leader sends the entry again."},
	{name: "raft log", when: "as the leader", before: (*writers).lead, act: (*writers).command, ends: killedAgain,
		why: "Another node becomes the leader. The log shows whether the change was made; if not, the next leader makes it."},
	{name: "raft term", when: "in an election", before: (*writers).follow, act: (*writers).loseLeader, after: (*writers).startLeader, ends: alwaysOn,
		why: "The node does not vote until the disk has stored the term."},
	{name: "mark", act: (*writers).work, ends: alwaysOn,
		why: "With an old mark, the node only knows less until it has a leader."},
	{name: "snapshot", act: (*writers).work, ends: alwaysOn,
		why: "The previous snapshot is used until the new one is complete. The remains of a failed one are removed."},
	{name: "store: seats", act: (*writers).rotate, ends: alwaysAgain,
		why: "A code is stored before the token gets it, and used afterwards."},
	{name: "store: staged", act: (*writers).keyComes, ends: alwaysOn,
		why: "Files without a record are removed at the next start, and the package is fetched again."},
	{name: "store: journal", act: (*writers).keyComes, ends: alwaysOn,
		why: "No key is changed before the journal is written. The import continues from the journal."},
	{name: "store: receipts", act: (*writers).keyComes, ends: alwaysOn,
		why: "The receipt is created again from the keys on the token."},
	{name: "store: jobs", act: (*writers).keyComes, ends: alwaysOn,
		why: "Only the list of jobs is incomplete. The job was done, and the audit log has it."},
	{name: "store: syslog", act: (*writers).work, ends: alwaysOn,
		why: "Until the entries are stored, they wait in the audit log."},
	{name: "store: outbox", when: "without a quorum", before: (*writers).beAlone, act: (*writers).openSlot, after: (*writers).beTogether, ends: alwaysAgain,
		why: "Nothing is done before it is recorded. A missing result is added from the node's data, or as failed."},
	{name: "token: import", act: (*writers).keyComes, ends: alwaysOn,
		why: "Nothing is on the token yet."},
	{name: "token: unwrap", act: (*writers).keyComes, ends: alwaysOn,
		why: "The journal names the keys. Incomplete ones are removed, and complete ones verified again."},
	{name: "token: set-code", act: (*writers).rotate, ends: alwaysAgain,
		why: "Both codes are kept until a login shows which one is right."},
	{name: "token: init-token", act: (*writers).makeSlot, ends: alwaysAgain,
		why: "The slot and its code are stored first, so the node finds a token that was created."},
	{name: "package fetched", act: (*writers).keyComes, ends: alwaysOn,
		why: "The transfer continues where it stopped. The file is used only if its digest is right."},
	{name: "package kept", act: (*writers).keyComes, ends: onByName,
		why: "The file is either complete or missing."},
	{name: "package made", act: (*writers).keyGoes, ends: alwaysOn,
		why: "No other node knows of the package yet. Another one is created."},
	{name: "pin-source written", act: (*writers).deliver, ends: alwaysOn,
		why: "The old file is kept until the new one is complete. The node tries again every five seconds."},
	{name: "pin-source placed", act: (*writers).deliver, ends: onByName,
		why: "Applications see either the old file or the new one."},
	{name: "pin-source placed", when: "the first file", act: (*writers).deliverFirst, ends: onByName,
		why: "An incomplete mark of the directory's owner is ignored."},
}

// likeOthers are places that are no rows of their own, and why.
var likeOthers = map[string]string{
	"store: periods":      "as jobs: it is written again a second later, and until then the clock ends the period",
	"store: backups":      "as jobs: a backup that is forgotten is created again",
	"restored state":      "the node's record says that it goes on with it, and each start puts it in its place (TestRestoreWithHSM)",
	"store: backup-files": "a backup without a record is read again, and is not deleted while its keys are not known (TestBackupsOfAnOlderProgram)",
	"backup made":         "the file has no name yet; the next try is an hour later, or when somebody asks (TestBackupFaults)",
	"backup stored":       "what is half written has another name and is removed by the next backup (TestBackupFaults)",
	"audit file":          "it is complete or missing, and is written again from the state or another node (TestArchiveWriteFails in node/audit)",
	"store: changes":      "nothing is written to the token before it is stored; the model of package reconcile stops at each step after that",
	"store: apps":         "as jobs: an application that is forgotten is restarted once more",
	"store: identity":     "TestKilledWhileReplacingKeys",
	"store: modules":      "as jobs: a self-test is made again",
	"store: marks":        "the next scan stores it again; until then no deletion is followed, and a wiped token counts as emptied key by key",
	"store: registered":   "who registers a module is told, and does it again",
	"store: addresses":    "the person who locates a node is told, and does it again; an outdated address is deleted in the next round",
	"store: notices":      "the node goes on with it in memory, and a restart may repeat a message (TestFullDisk in node/notify)",
	"store: hsms":         "other nodes tell it again within a minute",
	"store: start":        "before there is a cluster: who founds or joins begins again (TestFirstStartOfADaemon)",
	"store: uses":         "a use without its record is refused; counts stay in memory; an item is delivered once (TestFailingWritesOfUses in node/clients/signing)",
	"store: trail":        "as jobs: the trail is signed again",
	"token: generate":     "TestKilledWhileReplacingKeys; a receiver key is made at each opening where there is none",
	"token: store":        "as unwrap, and TestKilledWhileReplacingKeys",
	"token: sweep":        "as unwrap: it is part of each import that goes on",
	"token: remove":       "what is there still is removed again: the order stands in the replicated state",
	"store: domains":      "the ceremony fails, and is repeated",
	"token: store-domain": "the ceremony is repeated; it removes a key that the cluster has not recorded",
	"token: drop-domains": "the token stays outside its domain until the ceremony is repeated",
	"token: protect":      "the copy is verified before the original is destroyed, and the next attempt finds it",
	"token: touch":        "it leaves nothing",
	"token: self-test":    "it leaves nothing",
	"token: recheck":      "it stores nothing",
	"token: stop-tests":   "it writes nothing",
	// These write nothing that lasts.
	"token: named": "", "token: has-id": "", "token: find": "",
	"token: poll": "", "token: sample": "", "token: shows": "", "token: contents": "", "token: database": "", "token: test-progress": "",
	"token: open": "", "token: info": "", "token: login": "", "token: logout": "", "token: objects": "", "token: glance": "", "token: glanced": "", "token: reread": "", "token: public": "", "token: sign": "",
	"token: agree": "", "token: export": "", "token: address": "", "token: wrap": "", "token: end": "",
}

// table is places as docs/writes.md has them.
func table() string {
	var b strings.Builder
	fmt.Fprintf(&b, "| place | %s | why |\n|%s\n", strings.Join(writeFaults, " | "), strings.Repeat("---|", len(writeFaults)+2))
	for _, p := range places {
		b.WriteString("| " + p.title())
		for _, fault := range writeFaults {
			b.WriteString(" | " + p.ends[fault])
		}
		b.WriteString(" | " + p.why + " |\n")
	}
	return b.String()
}

func TestWritesAreDescribed(t *testing.T) {
	const path = "../../docs/writes.md"
	if b, err := os.ReadFile(path); err != nil || !strings.Contains(string(b), table()) {
		t.Errorf("%s does not have this table (%v):\n%s", path, err, table())
	}
}

// writing are the functions that write files, each with the places above that it belongs to, or why it has none.
var writing = map[string]string{
	"cluster open":                "raft log, raft term, snapshot",
	"cluster openMark":            "mark",
	"node/base/store Open":        "store: a node that cannot make its buckets does not start, and says why",
	"node/base/store Update":      "store",
	"node/keys/keysync fetchFrom": "package fetched",
	"node/keys/keysync stage":     "package fetched, from people: what is not whole is not kept, and they bring it again (TestImport)",
	"node/keys/keysync keep":      "package kept",
	"node/keys/keysync KeepFile":  "package made",
	"node/slots/codefiles putAt":  "pin-source written, pin-source placed",

	"node/backups/restore keepUploaded": "before a restore is decided: people begin again, and the next attempt overwrites it",

	"node/recovery/restoreflow tryOnce": "before the code is tried, which a failure prevents",
	"node/recovery/restoreflow store":   "whole or not at all, and people give the file again",

	"node/backups/spares Keep": "whole or not at all, and people give the file again",

	"cluster mayLead":   "raft log: a trial write, which is removed at once",
	"node saveAudit":    "before a rejoin is decided: whole or not at all, and the command says so",
	"node setAside":     "as finishRejoin",
	"node finishRejoin": "as restored state: the node's record is changed last, so the next start repeats it",

	"node/audit add":         "audit file",
	"node finishRestore":     "restored state",
	"node/backups nameless":  "backup made; a backup that was brought is in a file without a name",
	"node/backups storeFile": "backup stored",

	"internal/files Replace":      "for its callers",
	"internal/files saveRegular":  "as above",
	"internal/files saveToStream": "as above",
	"internal/files rename":       "as above",
	"internal/files overwrite":    "as above",
	"internal/files spool":        "a copy of a pipe, without a name",

	"node/base/store WriteFile":    "of the next four, whole or not at all",
	"node/members/nodekey Open":    "the first start of all: the next one makes the key again",
	"node/members/nodekey Protect": "TestKilledWhileChangingCodes",
	"node/base/store WipeFile":     "TestKilledWhileChangingCodes",
	"node writeOwners":             "written again at each start, where it differs",
	"node Certificate":             "before there is a cluster: another one is made",

	"node/base/store WriteMemberFile": "written again at each start, where it differs",
	"daemon/configure writeFile":      "keyferry configure: whole or not at all, and the command says so",
	"daemon/configure save":           "as above",
	"daemon/configure prepare":        "as above",

	"node/outbound write": "whole or not at all; what is missing is fetched again, or raises an alert",

	"hsm diskFull":                   "a trial write to a file without a name",
	"hsm/worker/p11 Add":             "the journal of new objects: without its entry, none is created",
	"hsm/worker/tokens Change":       "attributes that a module does not store: without them, the import or change fails",
	"hsm/worker/p11 write":           "certificates that a token does not store: without the file, the import or change fails",
	"node/hsms/rehearsal start":      "not on a node",
	"hsm startProcess":               "a lock, without contents",
	"internal/unixsock createSocket": "a name; the next start makes it anew",
	"api/apiserver inspectPackage":   "a copy that is deleted at once",

	"identity PutRequest":                          "files that people carry: whole or not at all, and the command says so",
	"identity WriteCertificates":                   "as above",
	"cmd/keyferry/internal/base WriteWhole":        "as above",
	"cmd/keyferry/internal/certcmd savePublic":     "as above",
	"cmd/keyferry/internal/describecmd save":       "as above",
	"pkcs11/agent save":                            "as above",
	"cmd/keyferry/internal/peoplecmd createToken":  "as above",
	"cmd/keyferry/internal/daemoncmd writeBundle":  "as above",
	"cmd/keyferry/internal/keycmd createImportKey": "as above",
	"cmd/keyferry/internal/nodecmd saveRequests":   "as above",
	"cmd/keyferry/internal/nodecmd run":            "as above",

	"daemon/demo addUsersOfKeys":     "the demo",
	"daemon/demo startBackupServer":  "the demo",
	"daemon/demo prepareNode":        "the demo",
	"daemon/demo createCard":         "the demo",
	"cmd/keyferry-hsm-worker main":   "the name of the process, in /proc",
	"cmd/keyferry-client copyModule": "not on a node",
	"daemon/demo softHSM":            "the demo",
	"daemon/demo Start":              "the demo",
	"daemon/demo startAgents":        "the demo",
	"daemon/demo run":                "the demo",
	"daemon/demo writeAuthority":     "the demo",
	"daemon/demo writeJSON":          "the demo",
	"daemon/demo writeShellScript":   "the demo",
}

// TestEveryWriteIsKnown finds functions that write files and are not in the list: they may need a row in the table.
func TestEveryWriteIsKnown(t *testing.T) {
	calls := regexp.MustCompile(`^(os\.(WriteFile|Create|CreateTemp|OpenFile|Rename|Link|Symlink|Truncate)|unix\.Rename.*|bbolt\.Open|raftboltdb\.New|.*\bdb\.(Update|Batch)|(store\.)?[wW]riteFile|files\.(Write|Replace|Save|SaveBytes))$`)
	found := map[string]bool{}
	for _, p := range listPackages(t) {
		dir := p.path
		if testOnly.has(dir) {
			continue
		}
		files, err := filepath.Glob("../../" + dir + "/*.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range files {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range file.Decls {
				f, ok := d.(*ast.FuncDecl)
				if !ok {
					continue
				}
				ast.Inspect(f, func(n ast.Node) bool {
					if c, ok := n.(*ast.CallExpr); ok && calls.MatchString(types.ExprString(c.Fun)) && !strings.Contains(types.ExprString(c), "O_RDONLY") {
						found[dir+" "+f.Name.Name] = true
					}
					return true
				})
			}
		}
	}
	for name := range found {
		if writing[name] == "" {
			t.Errorf("%s writes a file: let it go through node.Config.Write with a row in the table of places, or say here why it has none", name)
		}
	}
	for name := range writing {
		if !found[name] {
			t.Errorf("%s writes no file any more", name)
		}
	}
}
