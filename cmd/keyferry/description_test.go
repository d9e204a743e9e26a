package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/coverage"
)

// A deployment runs "keyferry description" against a node.
type deployment struct {
	*loneNode
	dir   string
	flags []string // that choose the node, and how it is reached
}

// newDeployment starts an empty cluster with a recovery code.
func newDeployment(t *testing.T, node string) deployment {
	t.Helper()
	dir := t.TempDir()
	n := configured(t, dir, node, hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(c *config.File, _ int) {
		c.Allowed = append(destinationsIn(dir, "nas"), destinationsIn(dir, "usb")...)
		c.Allowed = append(c.Allowed, "127.0.0.1")
	})
	n.start()
	n.must("", "init", "--name", "pki")
	n.recoveryCode()
	return deployment{loneNode: n, dir: dir, flags: []string{"--socket", n.socket}}
}

// destinationsIn returns the directories that a destination may have.
func destinationsIn(dir, name string) []string {
	return []string{filepath.Join(dir, name+"-1"), filepath.Join(dir, name+"-2")}
}

// in returns the deployment for a subtest.
func (p deployment) in(t *testing.T) deployment {
	node := *p.loneNode
	node.t = t
	p.loneNode = &node
	return p
}

// withToken returns a deployment that uses the network, with a new API token of an account that addOfficer has created.
func (p deployment) withToken(account string, roles ...string) deployment {
	p.t.Helper()
	file := filepath.Join(p.t.TempDir(), "token")
	args := []string{"api-tokens", "create", "ci", "--account", account, "--file", file}
	for _, role := range roles {
		args = append(args, "--role", role)
	}

	p.must(demoPerson{name: account}.own()+"\n", args...)
	p.flags = []string{"--url", "https://" + p.console(), "--token-file", file, "--ca-file", filepath.Join(p.dir, "data", "owner.pem")}
	return p
}

func (p deployment) file(text string) string {
	p.t.Helper()
	path := filepath.Join(p.t.TempDir(), "cluster.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return path
}

// secretPattern matches the fields and prefixes of all secrets that the API returns.
var secretPattern = regexp.MustCompile(`\bkf[a-z]_|temporary_password|enrollment_code|"pin"|"link"`)

func (p deployment) run(args ...string) (string, error) {
	var out, errs bytes.Buffer
	err := newApp(strings.NewReader(""), &out, &errs).run(p.t.Context(), slices.Concat([]string{"description"}, args, p.flags))
	if all := out.String() + errs.String(); secretPattern.MatchString(all) {
		p.t.Errorf("description %v has printed a secret:\n%s", args, all)
	}
	return out.String(), err
}

func (p deployment) export() string {
	p.t.Helper()
	out, err := p.run("export")
	if err != nil {
		p.t.Fatal(err)
	}
	return out
}

// report runs diff or apply, and checks that the exit status agrees with the changes.
func (p deployment) report(verb, text string, flags ...string) describecmd.Report {
	p.t.Helper()
	out, err := p.run(append([]string{verb, p.file(text), "-o", "json"}, flags...)...)
	var r describecmd.Report
	if problem := json.Unmarshal([]byte(out), &r); problem != nil {
		p.t.Fatalf("%s: %v, %v", verb, err, problem)
	}

	status := map[string]int{"diff": base.ExitNo, "apply": base.ExitFailed}[verb]
	if slices.ContainsFunc(r.Changes, func(c describecmd.Change) bool { return c.State == "refused" }) {
		status = base.ExitFailed
	}
	if differs := len(leftOf(r)) > 0; differs != (err != nil) || (differs && base.ExitStatus(err) != status) {
		p.t.Fatalf("%s: %v\n%s", verb, err, out)
	}
	return r
}

func leftOf(r describecmd.Report) []describecmd.Change {
	return slices.DeleteFunc(slices.Clone(r.Changes), func(c describecmd.Change) bool { return c.State == "done" })
}

// leaves requires the changes that a command does not make, each as "STATE: ACTION OBJECT".
func (p deployment) leaves(r describecmd.Report, want ...string) {
	p.t.Helper()
	got := base.Each(leftOf(r), func(c describecmd.Change) string { return c.State + ": " + c.Action + " " + c.Object })
	if !slices.Equal(got, want) {
		p.t.Fatalf("left: %q\nwant: %q\n%+v", got, want, leftOf(r))
	}
}

// converges applies a file, which must then match the cluster.
func (p deployment) converges(text string, flags ...string) {
	p.t.Helper()
	p.leaves(p.report("apply", text, flags...))
	p.leaves(p.report("diff", text, flags...))
}

// followPersonSteps applies a file, and runs the commands that this lists, until nothing is left.
func (p deployment) followPersonSteps(text string) {
	p.t.Helper()
	for {
		left := leftOf(p.report("apply", text, "--prune"))
		i := slices.IndexFunc(left, func(c describecmd.Change) bool { return c.Command != "" })
		if len(left) == 0 {
			return
		}
		if i < 0 {
			p.t.Fatalf("no command is listed: %+v", left)
		}

		words := shellWords(p.t, strings.ReplaceAll(left[i].Command, "'", `"`))
		if _, err := exactCommandLine(p.socket, "a code of the slot\n", words...); err != nil {
			p.t.Fatalf("%s: %v", left[i].Command, err)
		}
	}
}

// describeDemo applies the export of the demo to an empty cluster, whose only node has another name.
func describeDemo(t *testing.T, d *testDemo) {
	exported := d.must(t, 0, "", "description", "export")
	if strings.Contains(exported, d.Nodes[0].Name) || !strings.Contains(exported, "Demo Issuing CA") {
		t.Errorf("the export:\n%s", exported)
	}

	p := newDeployment(t, "staging")
	p.followPersonSteps(exported)
	p.leaves(p.report("diff", exported, "--prune"))
	if again := p.export(); again != exported {
		t.Errorf("the demo:\n%s\nits copy:\n%s", exported, again)
	}
}

func TestDescription(t *testing.T) {
	t.Parallel()
	p := newDeployment(t, "node1")
	for _, sub := range []struct {
		name string
		test func(deployment)
	}{
		{"random", deployment.testRandom},
		{"killed, and two at once", deployment.testInterrupted},
		{"keys", deployment.testKeys},
		{"warnings", deployment.testWarnings},
		{"errors in a file", deployment.testErrors},
		{"prune", deployment.testPrune},
		{"isolated slots", deployment.testIsolation},
		{"approvals", deployment.testApprovals},
	} {
		t.Run(sub.name, func(t *testing.T) { sub.test(p.in(t)) })
	}
}

// withKeys describes a slot with some keys, and a client for the first.
func withKeys(slot string, keys int) string {
	text := fmt.Sprintf("[slots.%s]\nfor = 'servers'\n", slot)
	for i := range keys {
		text += fmt.Sprintf("keys.key%d = {}\n", i)
	}
	return text + fmt.Sprintf("[clients.%s]\nkind = 'pkcs11'\nslot = '%[1]s'\nkeys = ['key0']\n", slot)
}

// atOnce runs apply twice at the same time, and returns the errors.
func (p deployment) atOnce(text string) (errs [2]error) {
	file := p.file(text)
	var group sync.WaitGroup
	for i := range errs {
		group.Go(func() {
			if out, err := p.run("apply", file); err != nil {
				errs[i] = fmt.Errorf("%w\n%s", err, out)
			}
		})
	}
	group.Wait()
	return errs
}

// killAfter runs apply as a process, and kills it once it has printed a text.
func (p deployment) killAfter(printed, text string) {
	p.t.Helper()
	cmd := exec.Command(os.Args[0], append([]string{"description", "apply", p.file(text)}, p.flags...)...)
	out, err := cmd.StdoutPipe()
	if err != nil {
		p.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()

	var seen bytes.Buffer
	for !strings.Contains(seen.String(), printed) {
		if _, err := io.CopyN(&seen, out, 1); err != nil {
			p.t.Fatalf("apply has not printed %q: %v\n%s", printed, err, &seen)
		}
	}
}

func (p deployment) testInterrupted() {
	const keys = 8
	killed := withKeys("killed", keys)
	p.killAfter(`create slot "killed"`, killed)
	p.killAfter(`create key "key2"`, killed)
	p.converges(killed)

	twice := withKeys("twice", keys)
	if errs := p.atOnce(twice); errs != [2]error{} {
		p.t.Fatal(errs)
	}
	p.leaves(p.report("diff", twice))

	for _, slot := range []string{"killed", "twice"} {
		if list := answerOf[[]coverage.KeyCoverage](p.loneNode, "keys", "list", "--slot", slot); len(list) != keys {
			p.t.Errorf("slot %s has %d keys", slot, len(list))
		}
	}
}

func (p deployment) testKeys() {
	const slot = "[slots.web]\nfor = 'servers'\n"
	p.converges(slot + "keys.tls = { type = 'EC-P384' }\nkeys.old = {}\n")
	p.must("", "keys", "create", "web", "by-program")
	p.must("", "keys", "destroy", "web", "old", "--confirm", "old", "--yes", "--accept-loss", p.lossOf("keys", "destroy", "web", "old"))

	r := p.report("apply", slot+"keys.tls = { type = 'rsa-2048' }\nkeys.old = {}\nkeys.new = {}\n[end]\n", "--prune")
	p.leaves(r, `needs_person: create key "old" in slot "web"`, `needs_person: change key "tls" in slot "web"`)

	list := answerOf[[]coverage.KeyCoverage](p.loneNode, "keys", "list", "--slot", "web")
	got := base.Each(list, func(k coverage.KeyCoverage) string { return k.Key.Label + " " + k.Key.Type })
	if want := []string{"by-program EC P-256", "new EC P-256", "tls EC P-384"}; !slices.Equal(got, want) {
		p.t.Errorf("the keys are %q, want %q", got, want)
	}

	// A CA's key waits for the key domain that its slot lacks.
	p.leaves(p.report("apply", "[slots.web]\nfor = 'online-ca'\nallow = ['new-other', 'other']\nkeys.ca = {}\n"),
		`needs_person: change slot "web"`, `later: create key "ca" in slot "web"`)
}

func (p deployment) testWarnings() {
	const code = "a code that people know\n"
	p.must(code+code, "slots", "create", "known", "--mode", "manual", "--domain=false")

	r := p.report("apply", "[slots.known]\nkeys.ca = { purpose = 'ca' }\n")
	if len(r.Changes) != 1 || !strings.Contains(strings.Join(r.Changes[0].Warnings, " "), "can take this CA key") {
		p.t.Errorf("apply does not warn of the known code: %+v", r.Changes)
	}
}

// lossOf returns the ID of the loss that a command would cause.
func (p deployment) lossOf(args ...string) string {
	p.t.Helper()
	return answerOf[struct{ Loss string }](p.loneNode, append(args, "--dry-run")...).Loss
}

func (p deployment) testPrune() {
	const whole = "[people.ana]\nroles = ['auditor']\n[people.bert]\nroles = ['auditor']\n[end]\n"
	p.converges(whole, "--prune")
	before := p.export()

	for text, want := range map[string]string{"": "describes nothing", whole[:strings.Index(whole, "[people.bert]")]: "may be cut off"} {
		if _, err := p.run("apply", p.file(text), "--prune"); err == nil || !strings.Contains(err.Error(), want) {
			p.t.Errorf("%q: %v", text, err)
		}
	}

	// The old name stays as long as the new one cannot be created.
	p.leaves(p.report("apply", strings.Replace(whole, "ana", "'an a'", 1), "--prune"), `refused: create account "an a"`, `later: remove account "ana"`)
	if after := p.export(); after != before || !strings.Contains(after, "[clients.twice]") {
		p.t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}

	renamed := strings.Replace(whole, "ana", "anna", 1)
	if r := p.report("apply", renamed); len(r.Notes) != 1 || r.Changes[0].Then != "keyferry people reset-password anna" {
		p.t.Errorf("without --prune: %+v", r)
	}
	p.converges(renamed, "--prune")
	if after := p.export(); after != strings.Replace(before, "people.ana", "people.anna", 1) {
		p.t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}

func (p deployment) testIsolation() {
	hidden := strings.Replace(withKeys("hidden", 1), "\n", "\nisolated = true\n", 1)
	p.converges(hidden)
	addOfficer(p.loneNode, "team", "--role", "crypto-officer")
	team := p.withToken("team", "crypto-officer")

	partial := team.export()
	if strings.Contains(partial, "hidden") || strings.Contains(partial, "[end]") || strings.Contains(partial, "[people") {
		p.t.Errorf("the export of a caller that does not see all:\n%s", partial)
	}

	team.converges("[clients]\n[end]\n", "--prune")
	if all := p.export(); strings.Contains(all, "[clients.twice]") || !strings.Contains(all, "[clients.hidden]") {
		p.t.Errorf("after the removal of all visible clients:\n%s", all)
	}
}

// waiting returns the requests that wait for approval.
func (p deployment) waiting() []approvals.View {
	p.t.Helper()
	return slices.DeleteFunc(answerOf[[]approvals.View](p.loneNode, "approvals"), func(v approvals.View) bool { return v.State != model.ApprovalWaiting })
}

// loggedIn returns a session of an account that addOfficer has created. The test keeps it, because a node limits the rate of logins.
func (p deployment) loggedIn(name string) *approver {
	p.t.Helper()
	person := &approver{t: p.t, webconf: "https://" + p.console()}
	person.login(name, demoPerson{name: name}.own())
	return person
}

// approveAll has some people approve each request that waits.
func (p deployment) approveAll(people ...*approver) {
	p.t.Helper()
	for _, request := range p.waiting() {
		for _, person := range people {
			person.approve(request.ID)
		}
	}
}

// asksOnce applies a file repeatedly, which must make one request for each of the changes.
func (p deployment) asksOnce(text string, changes ...string) {
	p.t.Helper()
	p.atOnce(text)
	p.leaves(p.report("apply", text), changes...)
	p.leaves(p.report("diff", text), changes...)

	asked := slices.DeleteFunc(slices.Clone(changes), func(c string) bool { return !strings.HasPrefix(c, "needs_approval") })
	if waiting := p.waiting(); len(waiting) != len(asked) {
		p.t.Fatalf("%d requests wait for %q: %+v", len(waiting), asked, waiting)
	}
}

func (p deployment) testApprovals() {
	for _, name := range []string{"ida", "olaf", "deployer"} {
		addOfficer(p.loneNode, name, "--role", "crypto-officer")
	}
	ci := p.withToken("deployer", "security-officer", "crypto-officer")
	ida := p.loggedIn("ida")

	ci.leaves(ci.report("apply", "[policies.'key.destroy']\nneeds = 9\n"), `refused: create policy "key.destroy"`)

	// An API token needs approval for these, although there is no policy.
	asked := "[people.dora]\nroles = ['auditor']\n[clients.build]\nslot = 'web'\nkeys = ['tls']\nrights = ['sign']\n"
	ci.asksOnce(asked, `needs_approval: create account "dora"`, `needs_approval: create client "build"`)
	p.approveAll(ida)
	ci.converges(asked)
	ci.asksOnce(asked+"per_minute = 6000\n", `needs_approval: change client "build"`)
	p.approveAll(ida)
	ci.converges(asked + "per_minute = 6000\n")

	ci.testChangedFile(p, ida)

	// The policies come last, so the slot needs no approval.
	text := "[slots.first]\nfor = 'servers'\nkeys.a = {}\n[policies.two-person]\n[policies.'key.destroy']\nneeds = 2\n"
	ci.converges(text)
	if all := ci.export(); !strings.Contains(all, "[policies.two-person]") || strings.Contains(all, "account.put") {
		p.t.Errorf("the export does not name the set:\n%s", all)
	}

	text += "[slots.second]\nfor = 'servers'\nkeys.b = {}\n"
	ci.asksOnce(text, `needs_approval: create slot "second"`, `later: create key "b" in slot "second"`)
	p.requireSaid(ci.report("diff", text).Changes[0].Remark, "second round of approvals")
	p.approveAll(ida)
	ci.asksOnce(text, `needs_approval: change slot "second"`, `needs_approval: change slot "second"`, `later: create key "b" in slot "second"`)
	p.approveAll(ida)
	ci.converges(text)

	promoted := "[people.bert]\nroles = ['crypto-user=first']\n"
	ci.asksOnce(promoted, `needs_approval: change account "bert"`)
	ida.send("/approvals/"+p.waiting()[0].ID+"/reject", url.Values{"reason": {"He has left."}})
	ci.asksOnce(promoted, `rejected: change account "bert"`)
	ci.leaves(ci.report("diff", "[people.bert]\nroles = ['backup-operator']\n"), `planned: change account "bert"`)
	ci.leaves(ci.report("apply", promoted, "--ask-again"), `needs_approval: change account "bert"`)
	p.approveAll(ida)
	ci.converges(promoted)

	// These requests have a new secret each time.
	added := "[people.carl]\nroles = ['auditor']\n[clients.app]\nkind = 'pkcs11'\nslot = 'first'\nkeys = ['a']\n"
	p.asksOnce(added, `needs_approval: create account "carl"`, `needs_approval: create client "app"`)
	p.approveAll(ida, p.loggedIn("olaf"))
	p.converges(added)

	ci.testRequestsOfEachKind(p, ida)

	own := ci.report("diff", "[people.ida]\n[people.olaf]\n[people.anna]\n[people.bert]\n[people.team]\n[end]\n", "--prune")
	ci.leaves(own, `planned: remove account "carl"`, `planned: remove account "dora"`)

	const fewer = "[policies.'key.destroy']\n[end]\n"
	if r := ci.report("diff", "[policies]\n[end]\n", "--prune"); len(r.Changes) != 1 || len(ci.report("diff", fewer, "--prune").Changes) < 2 {
		p.t.Errorf("a whole set is not switched off in one step: %+v", r)
	}
}
