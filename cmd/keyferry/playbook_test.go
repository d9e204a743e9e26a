package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// A playbook runs commands on the nodes of a new cluster.
type playbook struct {
	t     *testing.T
	nodes []*loneNode
	dir   string // that destinations may use
}

// ensure runs a command with --if-not-exists, and reports whether it has changed something.
func (p playbook) ensure(n *loneNode, in, line string) (changed bool, err error) {
	out, err := n.keyferry(in, strings.Fields(line+" --if-not-exists -o json")...)
	var result base.Ensured
	if err == nil {
		err = json.Unmarshal([]byte(out), &result)
	}
	return result.Changed, err
}

// anyChanges stands for at least one: each command creates the tokens that are still missing when it comes to their nodes.
const anyChanges = -1

// onAll runs a command on all nodes at once, and expects a number of them to change something.
func (p playbook) onAll(changes int, line string) {
	p.t.Helper()
	var all sync.WaitGroup
	changed := make([]bool, len(p.nodes))
	failed := make([]error, len(p.nodes))
	for i, n := range p.nodes {
		all.Go(func() { changed[i], failed[i] = p.ensure(n, "", line) })
	}
	all.Wait()

	changed = slices.DeleteFunc(changed, func(yes bool) bool { return !yes })
	if changes == anyChanges {
		changes = max(len(changed), 1)
	}
	if len(changed) != changes || slices.ContainsFunc(failed, func(err error) bool { return err != nil }) {
		p.t.Fatalf("%s: %d changes instead of %d: %v", line, len(changed), changes, failed)
	}
}

func (p playbook) differs(n *loneNode, line, says string) {
	p.t.Helper()
	if _, err := p.ensure(n, "", line); err == nil || base.ExitStatus(err) != base.ExitFailed || !strings.Contains(err.Error(), says) {
		p.t.Errorf("%s: %v", line, err)
	}
}

func TestPlaybook(t *testing.T) {
	t.Parallel()
	p := playbook{t: t, dir: t.TempDir()}
	for _, name := range []string{"node1", "node2"} {
		dir := t.TempDir()
		module := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
		n := configured(t, dir, name, module, func(c *config.File, _ int) { c.Allowed = []string{p.dir, "127.0.0.1"} })
		n.start()
		p.nodes = append(p.nodes, n)
	}

	p.formCluster()
	p.createTwice()
	p.loseRaces()
	p.checkBackups()
	p.reloadLibraries()
	p.requestOnce()
}

func (p playbook) formCluster() {
	first := p.nodes[0]
	second := p.nodes[1]
	for _, want := range []bool{true, false} {
		founded, err := p.ensure(first, "", "init --name example")
		if err != nil || founded != want {
			p.t.Fatalf("init has changed something: %t, %v", founded, err)
		}
	}

	var invitation api.Invitation
	if err := json.Unmarshal([]byte(first.must("", "nodes", "invite", "node2", "-o", "json")), &invitation); err != nil {
		p.t.Fatal(err)
	}

	for i, in := range []string{invitation.Text(), invitation.Text(), ""} {
		joined, err := p.ensure(second, in, "join")
		if err != nil || joined != (i == 0) {
			p.t.Fatalf("join %d has changed something: %t, %v", i, joined, err)
		}
	}

	p.differs(first, "init --name other", `--name is "example" instead of "other"`)
	p.differs(second, "join --address 127.0.0.1:1 --fingerprint "+invitation.Fingerprint, "no node of this cluster has the address")

	first.must("", "identity", "distrust", "node1", "--on", "node2", "--yes")
	if out := first.must("", "identity", "trust", "node1", "--on", "node2"); !strings.Contains(strings.Join(strings.Fields(out), " "), "node2 trusts node1") {
		p.t.Errorf("the trust goes the wrong way:\n%s", out)
	}
}

func (p playbook) createTwice() {
	const mail = "notifications recipients create team --to pki@example.com --from kf@example.com --smtp 127.0.0.1:1 --tls none"
	steps := []struct {
		line        string
		changes     int
		other, says string // further flags, and the difference that they make
	}{
		{"people create anna --role security-officer", 1, "--role auditor", `--role is "security-officer" instead of "auditor, security-officer"`},
		{"slots create web", anyChanges, "--mode manual", `--mode is "generated" instead of "manual"`},
		{"slots create tls --for servers", anyChanges, "--sync files", `--sync is "automatic" instead of "files"`},
		{"keys create web root", 1, "--type ec-p384", `--type is "ec-p256" instead of "ec-p384"`},
		{"keys create web seal --type aes-256", 1, "--type aes-256-wrap", "--type"},
		{"keys create web mac --type hmac-256", 1, "--non-extractable", "--non-extractable is off instead of on"},
		{"keys create web tls --purpose other", 1, "--decrypt", "--decrypt"},
		{"keys certify web root --name Root --days 900", 1, "--days 30", `--days is "900" instead of "30"`},
		{"keys certify web tls --purpose tls --host WWW.example.test --ca root", 1, "--host mail.example.test", "--host"},
		{"keys crl enable web root", 1, "--public", "--public"},
		{"slots create vault --for escrow --mode generated", anyChanges, "", ""},
		{"escrow create-master-key vault master", 1, "", ""},
		{"escrow add web seal", 1, "", ""},
		{"clients create server --slot web --pkcs11 --key tls --days 30", 1, "--rights sign,decrypt", "--rights"},
		{"applications create nginx --slot web", 1, "--node node2", `--node is empty instead of "node2"`},
		{"backup destinations create nas " + p.dir, 1, "", ""},
		{mail, 1, "--severity bad", "--severity"},
		{"nodes invite node2", 0, "", ""},
	}

	for _, s := range steps {
		p.onAll(s.changes, s.line)
	}

	for _, s := range steps {
		p.onAll(0, s.line)
		if s.other != "" {
			p.differs(p.nodes[1], s.line+" "+s.other, s.says)
		}
	}

	var all sync.WaitGroup
	for _, n := range p.nodes {
		all.Go(func() {
			if _, err := n.keyferry("", "cluster", "settings", "session_idle", "20m"); err != nil {
				p.t.Errorf("settings on all nodes at once: %v", err)
			}
		})
	}
	all.Wait()
}

// loseRaces makes the calls of commands that have found no object, just before another node created it.
func (p playbook) loseRaces() {
	ctx := api.RequestOnce(p.t.Context())
	client := api.NewSocketClient(p.nodes[1].socket)

	enable := api.SetCRLRequest{KeyRef: api.KeyRef{Slot: "web", Key: "root"}, CRLChange: issuing.CRLChange{On: new(true), Public: new(true)}}
	_, err := api.SetCRL.Call(ctx, client, enable)
	if api.CodeOf(err) != api.Conflict {
		p.t.Errorf("switching on a CRL that is on: %v", err)
	}

	_, err = api.EscrowKey.Call(ctx, client, api.KeyRef{Slot: "web", Key: "seal"})
	if api.CodeOf(err) != api.Conflict {
		p.t.Errorf("taking a key into escrow that is there: %v", err)
	}
}

// checkBackups expects the status 3 from each command that finds a backup wanting.
func (p playbook) checkBackups() {
	n := p.nodes[0]
	code := n.recoveryCode()
	dir := p.t.TempDir()
	expect := func(want int, in, line string) string {
		p.t.Helper()
		out, err := n.keyferry(in, strings.Fields(strings.ReplaceAll(line, "DIR", dir))...)
		if (err == nil) != (want == 0) || (err != nil && base.ExitStatus(err) != want) {
			p.t.Fatalf("%s must exit with %d: %v\n%s", line, want, err, out)
		}
		return out
	}

	expect(0, "the code of the root\n", "slots create root --mode manual --node node1")
	expect(0, "", "keys create root root")
	expect(0, "", "backup create --file DIR/whole.tar")
	if out := expect(base.ExitNo, code, "backup drill DIR/whole.tar --check -o json"); !strings.Contains(out, `"keys_only": true`) {
		p.t.Errorf("nobody has chosen a password, but:\n%s", out)
	}

	expect(0, "", "slots deactivate root --backup=false")
	out := expect(base.ExitNo, code, "backup drill DIR/whole.tar --result-file DIR/drill.jws -o json")
	if !strings.Contains(out, `"verdict": "not_proved"`) || strings.Count(out, `"opened_only": true`) != 1 {
		p.t.Errorf("the drill of a closed slot:\n%s", out)
	}

	expect(0, "", "audit export --file DIR/audit.jsonl")
	owner := filepath.Join(filepath.Dir(n.conf), "data", "owner.pem")
	for _, line := range []string{"backup create --file DIR/part.tar", "backup verify DIR/part.tar",
		"sync verify DIR/drill.jws --identity DIR/audit.jsonl --owner " + owner} {
		expect(base.ExitNo, "", line)
		expect(base.ExitNo, "", line+" --check")
		expect(0, "", line+" --check=false")
	}
	expect(0, "", "backup verify DIR/whole.tar")

	// An automatic backup may have got the key before its slot was closed.
	out, err := n.keyferry("", "backup", "create", "-o", "json")
	if unsaved := strings.Contains(out, `"not_backed_up"`); unsaved != (err != nil) || (unsaved && base.ExitStatus(err) != base.ExitNo) {
		p.t.Errorf("a stored backup without the closed slot: %v\n%s", err, out)
	}

	// Once another backup has the key, a stored one may leave it out, but a file may not.
	expect(0, "the code of the root\n", "slots activate root")
	expect(base.ExitNo, "", "slots deactivate root") // the key and its backups are on one machine
	expect(0, "", "backup create --node node1")
	expect(base.ExitNo, "", "backup create --file DIR/later.tar")
}

// requestOnce expects one request for each object under a policy, however often and wherever the playbook runs.
func (p playbook) requestOnce() {
	n := p.nodes[0]
	newApprover(p.t, n, "vera")
	newApprover(p.t, n, "otto")
	for _, act := range []string{"signing.add", "invite.add", "account.put"} {
		n.must("", "policies", "set", act, "--needs", "1", "--role", "auditor")
	}

	lines := []string{"people create zoe --role auditor", "nodes invite node3", "clients create other --slot web --all-keys"}
	var all sync.WaitGroup
	for _, line := range lines {
		for _, on := range p.nodes {
			all.Go(func() {
				if _, err := p.ensure(on, "", line); err == nil || !strings.Contains(err.Error(), "approval") {
					p.t.Errorf("%s: %v", line, err)
				}
			})
		}
	}
	all.Wait()
	p.differs(n, lines[0], "waits for approval already")

	var requests []approvals.View
	listed := n.must("", "approvals", "-o", "json")
	if err := json.Unmarshal([]byte(listed), &requests); err != nil || len(requests) != len(lines) {
		p.t.Errorf("the requests: %v\n%s", err, listed)
	}
}

func (p playbook) reloadLibraries() {
	n := p.nodes[0]
	settings, err := os.ReadFile(n.conf)
	if err == nil {
		err = os.WriteFile(n.conf, fmt.Appendf(settings, "\n[[library]]\nname = 'vendor'\npath = '%s/libvendor.so'\n", p.dir), 0o600)
	}
	if err != nil {
		p.t.Fatal(err)
	}

	if out := n.must("", "reload") + n.must("", "hsm", "modules"); !strings.Contains(out, "Applied: library.") || !strings.Contains(out, "vendor") {
		p.t.Errorf("after a reload:\n%s", out)
	}
}
