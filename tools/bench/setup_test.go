package bench

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	toml "github.com/pelletier/go-toml/v2"
)

// BenchmarkSetup measures the first steps with a distant HSM, also for KEYFERRY_OLD if that is set. It fails if the program of this
// checkout misses a deadline. Select rows as in -bench Setup/25ms/new/probe.
func BenchmarkSetup(b *testing.B) {
	t := newTable("Setting up a network HSM", "`make bench-setup`: one node, and then the probe, on the empty **simulated** HSM of "+
		"`make bench-network`. \"In a row\" is the sum of the delays of all calls, including the node's polling.")

	for _, delay := range []time.Duration{25 * time.Millisecond, 100 * time.Millisecond} {
		run := func(b *testing.B, r setupRun) {
			b.Run("slot", r.slot)
			b.Run("probe", r.probe)
		}

		b.Run(delay.String(), func(b *testing.B) {
			b.Run("new", func(b *testing.B) { run(b, setupRun{table: t, delay: delay, program: currentProgram(b)}) })
			if old := os.Getenv("KEYFERRY_OLD"); old != "" {
				name := ", `" + filepath.Base(filepath.Dir(old)) + "`"
				b.Run("old", func(b *testing.B) { run(b, setupRun{table: t, delay: delay, program: old, oldName: name}) })
			}
		})
	}

	if !b.Failed() {
		t.keepOtherRows(b)
		t.save(b)
	}
}

// currentProgram returns the program that KEYFERRY_PROGRAM names, or else builds that of this checkout.
func currentProgram(b *testing.B) string {
	if program := os.Getenv("KEYFERRY_PROGRAM"); program != "" {
		return program
	}
	program := filepath.Join(b.TempDir(), "keyferry")
	if out, err := exec.Command("../../packaging/build-program", "keyferry", program).CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	return program
}

// A setupRun measures one program with one delay.
type setupRun struct {
	table   *table
	delay   time.Duration
	program string
	oldName string // ends the rows of an older program
	network *hsmtest.Network
}

// measure adds the row for some work, and reports whether that has succeeded.
func (r setupRun) measure(b *testing.B, what string, work func() error) bool {
	var err error
	r.network.Take()
	took := timed(func() { err = work() })
	traffic := r.network.Take()

	measured := ms(took)
	if err != nil {
		measured = "fails after " + measured
		b.Errorf("%s: %v", what, err)
	}

	what = fmt.Sprintf("%s a call%s: %s", ms(r.delay), r.oldName, what)
	inRow := fmt.Sprintf("%d calls in a row: %s", traffic.Calls, ms(traffic.Waited))
	fmt.Println(what, "|", measured, "|", inRow) // a run takes minutes
	r.table.add(what, measured, inRow, fmt.Sprintf("%.2f", took.Seconds()/traffic.Waited.Seconds()))
	return err == nil
}

func (r setupRun) slot(b *testing.B) {
	dir := hsmtest.InMemory(b)
	var cfg hsm.Config
	cfg, r.network = networkForDomains(b, dir, hsmtest.SoftHSM(b, dir))

	d := singleNode(b, r.program, cfg)
	r.network.Delay(r.delay)

	post := func(path string, in any) func() error {
		return func() error { return d.ask(b.Context(), http.MethodPost, path, in, nil) }
	}
	create := func(label string, domain bool) func() error {
		return func() error {
			return d.createSlot(b.Context(), slots.NewSlot{Label: label, Module: "network", Mode: model.Generated, Domain: domain})
		}
	}

	if !r.measure(b, "`slots create`", create("first", false)) ||
		!r.measure(b, "its self-test, until keys can be copied", func() error { return awaitSelfTest(b, d, "first") }) {
		return
	}
	r.measure(b, "`slots test`", post("/slots/first/test", struct{}{}))

	var recovery api.RecoveryCode // a key domain needs one
	check(b, d.ask(b.Context(), http.MethodPost, "/backups/code", api.CreateRecoveryCodeRequest{}, &recovery))
	check(b, d.ask(b.Context(), http.MethodPut, "/backups/code", recovery, nil))
	r.measure(b, "`slots create --domain`", create("second", true))
	r.measure(b, "`slots create` during the self-test of that slot", create("third", false))
	if err := missedDeadline(d); err != nil {
		b.Error(err)
	}
}

// networkForDomains is hsmtest.NewNetwork with SoftHSM's own number for RFC 5649. A domain key allows only that mechanism, and the
// stand-in does not translate the attribute, so the long test for key domains would end at once.
func networkForDomains(b *testing.B, dir string, soft hsm.Config) (hsm.Config, *hsmtest.Network) {
	cfg, network := hsmtest.NewNetwork(b, dir, soft)
	file := filepath.Join(dir, "limits")
	limits, err := os.ReadFile(file)
	check(b, err)
	check(b, os.WriteFile(file, []byte(strings.Replace(string(limits), "calls 210B 210A\n", "", 1)), 0o600))
	return cfg, network
}

// singleNode starts a cluster of one node. It has its identity in SoftHSM, and the module "network".
func singleNode(b *testing.B, program string, network hsm.Config) *daemon {
	dir, err := os.MkdirTemp("", "node") // short: the socket is in it
	check(b, err)
	b.Cleanup(func() { os.RemoveAll(dir) })

	soft := hsmtest.SoftHSM(b, dir)
	port := hsmtest.Ports(b, 2)
	file := config.File{Name: "node1", DataDir: filepath.Join(dir, "data"), Socket: filepath.Join(dir, "socket"),
		Modules: []config.Module{{Name: "softhsm", Path: soft.Path, Env: soft.Env}, {Name: "network", Path: network.Path, Env: network.Env}}}
	file.WebConf.Listen = fmt.Sprint("127.0.0.1:", port)
	file.WebConf.URL = "https://" + file.WebConf.Listen
	file.Peer.Listen = fmt.Sprint("127.0.0.1:", port+1)
	file.Peer.Address = file.Peer.Listen
	text, err := toml.Marshal(file)
	check(b, err)

	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", file.Socket)
	}
	d := &daemon{name: file.Name, conf: filepath.Join(dir, "keyferry.toml"), api: &http.Client{Transport: &http.Transport{DialContext: dial}}}
	check(b, os.WriteFile(d.conf, text, 0o600))
	(&fleet{program: program}).start(b, d)
	b.Cleanup(d.kill)

	await.Until(b, time.Minute, "the node answers", func() bool { return d.ask(b.Context(), http.MethodGet, "/status", nil, nil) == nil })
	if out, err := exec.Command(program, "init", "--socket", file.Socket).CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	return d
}

// awaitSelfTest waits until a node has reported the result of its first self-test in a slot.
func awaitSelfTest(b *testing.B, d *daemon, label string) (err error) {
	await.Until(b, 20*time.Minute, "the self-test ends", func() bool {
		time.Sleep(200 * time.Millisecond)
		var list api.ListSlotsResponse
		check(b, d.ask(b.Context(), http.MethodGet, "/slots", nil, &list))
		err = missedDeadline(d)
		return err != nil || slices.ContainsFunc(list.Slots, func(s model.Slot) bool { return s.Label == label && s.Seats[d.name].Sends != coverage.Untested })
	})
	return err
}

// missedDeadline returns an error if the log of a daemon shows that it has killed a worker, or given up a test.
func missedDeadline(d *daemon) error {
	log, err := os.ReadFile(d.log())
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, "HSM worker hangs") || strings.Contains(line, "did not end") {
			return fmt.Errorf("%s has logged: %s", d.name, line)
		}
	}
	return err
}

func (r setupRun) probe(b *testing.B) {
	dir := hsmtest.InMemory(b)
	soft := hsmtest.SoftHSM(b, dir)
	module := hsmtest.Start(b, soft)
	hsmtest.NewToken(b, module, "empty")
	module.Close()

	var cfg hsm.Config
	cfg, r.network = networkForDomains(b, dir, soft)
	r.network.Delay(r.delay)

	probe := func(flags ...string) func() error {
		cmd := exec.CommandContext(b.Context(), r.program, append([]string{"hsm", "probe", cfg.Path}, flags...)...)
		cmd.Stdin = strings.NewReader(hsmtest.Code + "\n")
		cmd.Env = os.Environ()
		for name, value := range cfg.Env {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
		return func() error {
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%w\n%s", err, out)
			}
			return nil
		}
	}

	r.measure(b, "`hsm probe`", probe())
	r.measure(b, "`hsm probe --try`", probe("--try", "empty"))
}
