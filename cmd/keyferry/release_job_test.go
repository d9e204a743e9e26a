package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// A pipeline has API tokens of anna, who is the only person of a lone node.
type pipeline struct {
	*loneNode
	anna     *approver
	password string
	dir      string
}

func newPipeline(t *testing.T) *pipeline {
	dir := t.TempDir()
	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	n.start()
	n.must("", "init", "--name", "pki")
	n.must("", "slots", "create", "code")
	n.must("", "keys", "create", "code", "release", "--purpose", "other", "--no-certificate")

	person := demoPerson{"anna", n.answer("temporary_password", "people", "add", "anna", "--role", "security-officer", "--role", "crypto-officer")}
	n.must(person.password+"\n"+person.own()+"\n", "people", "change-password", person.name)

	p := &pipeline{loneNode: n, anna: &approver{t: t, webconf: "https://" + n.console()}, password: person.own(), dir: dir}
	p.anna.login(person.name, p.password)
	return p
}

// with returns the arguments of a command that uses an API token.
func (p *pipeline) with(token string, args ...string) []string {
	return append([]string{"--url", p.anna.webconf, "--ca-file", p.ownerFile(), "--token-file", filepath.Join(p.dir, token)}, args...)
}

func (p *pipeline) ownerFile() string { return filepath.Join(p.dir, "data", "owner.pem") }

// call runs a command with an API token, and returns all that it has said.
func (p *pipeline) call(token string, args ...string) (string, error) {
	var out strings.Builder
	err := newApp(strings.NewReader(""), &out, &out).run(p.t.Context(), p.with(token, args...))
	return fmt.Sprint(out.String(), err), err
}

var (
	requestedAs = regexp.MustCompile(`requested as (\w+)`)
	anySecret   = regexp.MustCompile(`kf[sc]_\w+`)
)

// request lets the API token ask for something, and anna approve it.
func (p *pipeline) request(args ...string) {
	p.t.Helper()
	out, err := p.call("all", args...)
	if api.CodeOf(err) != api.NeedsApproval || anySecret.MatchString(out) || strings.Contains(out, "assword") {
		p.t.Fatalf("%v with an API token: %s", args, out)
	}
	p.anna.approve(requestedAs.FindStringSubmatch(out)[1])
}

// startJob starts "clients run" as a process, and returns it once it waits.
func (p *pipeline) startJob(reason, script string) (job *daemonProcess, request string) {
	p.t.Helper()
	job = startDaemon(p.t, p.with("job", "clients", "run", "build", "--for", "10m", "--reason", reason, "--", "sh", "-c", script)...)
	p.wait("the job has asked", func() bool { return requestedAs.MatchString(outputOf(job)) })
	return job, requestedAs.FindStringSubmatch(outputOf(job))[1]
}

func outputOf(job *daemonProcess) string {
	out, _ := os.ReadFile(job.log) // it is empty at first
	return string(out)
}

// ends checks the exit status and the output of a job, and that it leaves the client closed.
func (p *pipeline) ends(job *daemonProcess, status int, words string) {
	p.t.Helper()
	job.wait()
	if got := job.cmd.ProcessState.ExitCode(); got != status || !strings.Contains(outputOf(job), words) {
		p.t.Errorf("the job ends with %d, want %d and %q:\n%s", got, status, words, outputOf(job))
	}
	if state := p.answer("state", "clients", "show", "build"); state != "suspended" {
		p.t.Errorf("after the job, the client is %s", state)
	}
}

func TestPipelineAsksForWhatItMayNotDo(t *testing.T) {
	t.Parallel()
	p := newPipeline(t)
	p.must(p.password, "api-tokens", "create", "all", "--account", "anna", "--role", "security-officer", "--role", "crypto-officer",
		"--file", filepath.Join(p.dir, "all"))

	p.request("people", "create", "nina", "--role", "auditor")
	if page := p.anna.send("/people/nina", nil); !strings.Contains(page, "Nobody has the password of this account yet") {
		t.Errorf("the page of the new account:\n%s", page)
	}

	p.request("clients", "create", "build", "--slot", "code", "--key", "release", "--closed")
	p.request("clients", "change", "build", "--record")
	secret := anySecret.FindString(p.anna.send("/signing-clients/build/code", url.Values{}))

	p.must(p.password, "api-tokens", "create", "job", "--account", "anna", "--client", "build", "--file", filepath.Join(p.dir, "job"))
	for _, args := range []string{"keys list", "status", "clients list", "approvals list", "clients open build", "clients remove build"} {
		if out, err := p.call("job", strings.Fields(args)...); api.CodeOf(err) != api.Denied {
			t.Errorf("%s with the token for one client: %s", args, out)
		}
	}

	p.testJobs(secret)
}

func (p *pipeline) testJobs(secret string) {
	t := p.t
	sign := fmt.Sprintf(`curl -fsS --cacert %s -H "Authorization: Bearer %s" %s/api/v1/sign -H "Content-Type: application/json" `+
		`-d '{"key": "release", "mechanism": "ecdsa", "hash": "sha256", "digest": "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="}'`,
		p.ownerFile(), secret, p.anna.webconf)

	// Two jobs with one reason wait at once. Each has its own request, which the end of the other leaves alone.
	const reason = "commit 4f2a, setup.exe"
	first, firstRequest := p.startJob(reason, sign)
	second, secondRequest := p.startJob(reason, "exit 7")
	p.anna.approve(firstRequest)
	p.ends(first, 0, `"signature"`)
	p.anna.approve(secondRequest)
	p.ends(second, 7, "is closed on all nodes")

	p.wait("the record has the reason", func() bool {
		lines := strings.Split(p.must("", "audit", "list", "--client", "build"), "\n")
		return slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, "signing.use") && strings.Contains(line, reason) })
	})

	rejected, request := p.startJob("nobody expects it", "echo has run")
	p.anna.send("/approvals/"+request+"/reject", url.Values{"reason": {"not planned"}})
	p.ends(rejected, 1, "not planned")

	waiting, request := p.startJob("it is stopped early", "echo has run")
	waiting.cmd.Process.Signal(syscall.SIGTERM)
	p.ends(waiting, 143, "is withdrawn")

	var withdrawn struct{ State string }
	if err := json.Unmarshal([]byte(p.must("", "approvals", "show", request, "-o", "json")), &withdrawn); err != nil || withdrawn.State != "withdrawn" {
		t.Errorf("the request of the stopped job is %s (%v)", withdrawn.State, err)
	}
	if strings.Contains(outputOf(rejected)+outputOf(waiting), "has run") {
		t.Error("a command has run without a period")
	}

	p.testTurns()
}

// testTurns has one job that runs, one that has asked before, and one that comes later.
func (p *pipeline) testTurns() {
	running, request := p.startJob("it is stopped late", "echo began; exec sleep 600")
	early, earlyRequest := p.startJob("it has asked before", "true")
	p.anna.approve(request)
	p.wait("the command runs", func() bool { return strings.Contains(outputOf(running), "began") })

	late := startDaemon(p.t, p.with("job", "clients", "run", "build", "--for", "1m", "--reason", "it comes later", "--", "true")...)
	for _, job := range []*daemonProcess{early, late} {
		p.wait("the job waits for its turn", func() bool { return strings.Contains(outputOf(job), "open for another job") })
	}
	if page := p.anna.send("/approvals/"+earlyRequest, nil); !strings.Contains(page, "has to wait") || hashToApprove.MatchString(page) {
		p.t.Errorf("a request during the period of another job:\n%s", page)
	}

	running.cmd.Process.Signal(syscall.SIGTERM)
	p.ends(running, 143, "is closed on all nodes")

	p.wait("the late job has asked", func() bool { return requestedAs.MatchString(outputOf(late)) })
	p.anna.approve(earlyRequest)
	p.ends(early, 0, "is closed on all nodes")
	p.anna.approve(requestedAs.FindStringSubmatch(outputOf(late))[1])
	p.ends(late, 0, "is closed on all nodes")
}
