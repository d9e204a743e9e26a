package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
)

// A program is how a daemon is started, without its configuration.
type program []string

// An upgrade is a cluster whose program is replaced node by node.
type upgrade struct {
	*demo.Cluster
	t            *testing.T
	older, newer program
	released     map[*demo.Node]bool // the nodes that run another build than this one
	makers       []*hsmtest.Foreign
	apps         int
	keys         []string
	certified    certifiedKey
	clients      *upgradeClients // nil unless the older program has them
}

// serveOlder runs a daemon that stands in for an older program: it speaks that protocol.
func serveOlder(protocol, conf string) error {
	number, err := strconv.Atoi(protocol)
	if err != nil {
		return err
	}
	return serveAs(conf, func(c *node.Config) { c.Protocol, c.Version = number, "older" })
}

// TestUpgrade follows docs/guides/upgrade.md, while programs create keys and people change things. The older program is this
// one in the protocol of 1.2.0. With a real older one, as "make upgrade-test" has it, more is tried: what takes
// long, and what package cluster tests in virtual time.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	if old := os.Getenv("KEYFERRY_OLD"); old != "" {
		newUpgrade(t, program{old, "serve", "--config"}).test(true)
		return
	}
	newUpgrade(t, program{os.Args[0], "serve-older", "7"}).test(false)
}

func (u *upgrade) test(long bool) {
	u.works("on the older program")
	u.certify()
	if dir := os.Getenv("KEYFERRY_OLD_CLIENT"); long && dir != "" {
		u.enrollClients(dir)
	}
	u.replace(0, u.newer)
	u.works("with one newer node")
	slotReturns := u.removeSlot()
	u.follows("with one newer node", 0, 1)
	u.follows("with one newer node", 1, 0)
	u.backsUp()
	u.must(0, "", "cluster", "compare")
	if long {
		u.forwards()
		u.createsSlotsOnOlderNodes()
		u.lead(0)
		u.works("led by the newer program")
		u.behind(2)
		u.works("after an older node came back with a snapshot of the newer program")
		u.replace(0, u.older)
		u.works("after a node went back")
		u.replace(0, u.newer)
	}
	u.replace(1, u.newer)
	u.replace(2, u.newer)
	u.works("on the newer program")
	u.agree("after the upgrade")
	u.upgradeAgent()
	slotReturns()
	u.follows("on the newer program", 2, 0)
	u.must(0, "", "cluster", "compare")
	u.must(0, "", "slots", "sync", demoCA, "--data", "on")
	u.noAlerts()
	if got := u.stopped(0).Protocol(); got != model.Protocol {
		u.t.Fatalf("the upgraded cluster speaks protocol %d", got)
	}
	u.noWayBack()
}

func newUpgrade(t *testing.T, older program) *upgrade {
	testenv.Large(t)
	hsmtest.SoftHSMLibrary(t)
	c, err := demo.NewCluster(demo.Options{Dir: t.TempDir(), PortBase: hsmtest.Ports(t, demo.PortCount), Sync: model.Automatic, Out: io.Discard})
	if err != nil {
		t.Fatal(err)
	}
	u := &upgrade{Cluster: c, t: t, newer: program{os.Args[0], "serve", "--config"}, older: older, released: map[*demo.Node]bool{}}
	t.Cleanup(func() {
		u.Stop()
		for _, n := range u.Nodes {
			showLog(t, n.Name, filepath.Join(n.Dir, "keyferry.log"))
		}
	})
	for _, n := range u.Nodes {
		u.run(n, u.older)
	}

	u.done(u.JoinNodes(t.Context()))
	for i, n := range u.Nodes {
		u.must(i, u.PIN()+"\n", "slots", "create", demoCA, "--node", n.Name, "--mode", model.Manual)
		u.must(i, "", "slots", "create", demoAuto, "--node", n.Name, "--mode", model.Generated)
	}
	u.done(u.OpenSlots(t.Context()))
	u.done(u.AwaitSlots(t.Context()))

	for _, n := range u.Nodes {
		module := n.Config.Modules[0]
		u.makers = append(u.makers, hsmtest.NewForeign(t, hsm.Config{Path: module.Path, Env: module.Env}, demoCA, u.PIN()))
	}
	return u
}

func (u *upgrade) done(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func (u *upgrade) run(n *demo.Node, p program) {
	u.t.Helper()
	u.released[n] = p[0] != os.Args[0]
	u.done(n.Start(u.t.Context(), exec.Command(p[0], append(p[1:len(p):len(p)], n.ConfigPath())...)))
}

// replace has a node run another program, and opens its slots.
func (u *upgrade) replace(i int, p program) {
	u.t.Helper()
	n := u.Nodes[i]
	u.end(n)
	u.clientsSign("while " + n.Name + " is stopped")
	u.run(n, p)
	u.openSlots(n)
}

// openSlots tries again, because a login can time out on a busy machine just after the daemon has started.
func (u *upgrade) openSlots(n *demo.Node) {
	u.t.Helper()
	ctx, client := u.t.Context(), api.NewSocketClient(n.Config.Socket)
	u.done(n.Await(ctx, "the slot "+demoCA+" is active", func() (bool, error) {
		u.done(u.OpenSlots(ctx))
		list, err := api.ListSlots.Call(ctx, client, api.None{})
		return slices.ContainsFunc(list.Here, func(v slots.View) bool { return v.Label == demoCA && v.State == model.Active }), err
	}))
}

func (u *upgrade) end(n *demo.Node) {
	u.t.Helper()
	n.Terminate()
	select {
	case <-n.Exited():
	case <-time.After(time.Minute):
		u.t.Fatalf("%s does not end", n.Name)
	}
}

func (u *upgrade) must(i int, in string, args ...string) string {
	u.t.Helper()
	out, err := u.commandLine(u.Nodes[i], in, args)
	if err != nil {
		u.t.Fatalf("keyferry %v on %s: %v", args, u.Nodes[i].Name, err)
	}
	return out
}

// commandLine runs a command with the program that a node has.
func (u *upgrade) commandLine(n *demo.Node, in string, args []string) (string, error) {
	if !u.released[n] {
		return commandLine(n.Config.Socket, in, args...)
	}

	var messages strings.Builder
	cmd := exec.CommandContext(u.t.Context(), u.older[0], append([]string{"--socket", n.Config.Socket}, args...)...)
	cmd.Stdin = strings.NewReader(in)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return string(out), fmt.Errorf("%w: %s", err, messages.String())
	}
	return string(out), nil
}

// works changes something through each node and makes a key on each, and waits until all nodes have all there ever was,
// and tell the same story of it.
func (u *upgrade) works(when string) {
	u.t.Helper()
	began := time.Now()
	for i, n := range u.Nodes {
		u.apps++
		u.must(i, "", "apps", "add", fmt.Sprintf("app-%d", u.apps), "--slot", demoCA)
		key := fmt.Sprintf("key-%d", len(u.keys))
		if err := u.makers[i].TryMake([]byte(key), key); err != nil {
			u.t.Fatalf("%s, on %s: %v", when, n.Name, err)
		}
		u.keys = append(u.keys, key)
	}
	for i, n := range u.Nodes {
		var missing string
		err := n.Await(u.t.Context(), "all is there "+when, func() (bool, error) {
			missing = u.missing(i)
			return missing == "", nil
		})
		if err != nil {
			u.t.Fatalf("%s, %s: %s: %v", when, n.Name, missing, err)
		}
	}
	u.clientsSign(when)
	u.t.Logf("%s: all nodes have %d keys and %d applications, after %v", when, len(u.keys), u.apps, time.Since(began).Round(time.Millisecond))
}

// stopped stops a node, and returns the state in its data directory.
func (u *upgrade) stopped(i int) *state.State {
	u.t.Helper()
	u.end(u.Nodes[i])
	c, err := cluster.Open(cluster.Config{Dir: filepath.Join(u.Nodes[i].Config.DataDir, "cluster")})
	u.done(err)
	defer c.Close()
	return c.State()
}

// removeSlot has an older node remove a slot. It returns a check that the slot comes back whole, first with a new token.
func (u *upgrade) removeSlot() (returns func()) {
	u.must(2, "", "slots", "create", "safe", "--node", u.Nodes[2].Name)
	u.must(2, "", "keys", "create", "safe", "--label", "stored")
	u.must(2, "", "slots", "purposes", "safe", "--accounts", "none")
	purposes := u.must(2, "", "slots", "purposes", "safe")
	acceptingLoss(u.t, u.Nodes[2].Config.Socket, "", "slots", "remove", "safe", "--yes")
	return func() {
		u.must(1, "", "slots", "create", "safe", "--node", u.Nodes[1].Name)
		if got := u.must(1, "", "slots", "purposes", "safe"); got != purposes {
			u.t.Errorf("the removed slot comes back with\n%swant\n%s", got, purposes)
		}
		u.must(2, "", "slots", "create", "safe", "--send-keys")
		u.done(u.Nodes[1].Await(u.t.Context(), "the key of the removed slot is on both tokens", func() (bool, error) {
			var keys []coverage.KeyCoverage
			err := json.Unmarshal([]byte(u.must(1, "", "keys", "list", "-o", "json")), &keys)
			return slices.ContainsFunc(keys, func(k coverage.KeyCoverage) bool {
				return k.Key.Label == "stored" && k.Nodes["node2"] == coverage.Present
			}), err
		}))
	}
}

// createsSlotsOnOlderNodes has the newer node1 ask the others, which refuse fields that they do not know.
func (u *upgrade) createsSlotsOnOlderNodes() {
	u.must(0, "", "slots", "create", "everywhere", "--for", "servers")
	u.must(0, "", "slots", "create", "later", "--node", u.Nodes[0].Name)
	u.must(0, "", "slots", "create", "--all", "--node", u.Nodes[1].Name+","+u.Nodes[2].Name)
}

// noAlerts checks that no node took a command of another version for a forged one.
func (u *upgrade) noAlerts() {
	u.t.Helper()
	if out := u.must(0, "", "audit", "--action", model.NoteForged, "-o", "json"); strings.Contains(out, model.NoteForged) {
		u.t.Errorf("the audit log has alerts:\n%s", out)
	}
}

// missing says what a node does not know of that was made.
func (u *upgrade) missing(i int) string {
	var keys []coverage.KeyCoverage
	var apps []json.RawMessage
	var trails [2][]model.Entry
	for out, question := range map[any][]string{&keys: {"keys", "list"}, &apps: {"apps"}, &trails[0]: {"audit", "--limit", "1"}} {
		u.done(json.Unmarshal([]byte(u.must(i, "", append(question, "-o", "json")...)), out))
	}
	u.done(json.Unmarshal([]byte(u.must((i+1)%len(u.Nodes), "", "audit", "--limit", "1", "-o", "json")), &trails[1]))
	there, why := map[string]bool{}, map[string]string{}
	for _, k := range keys {
		there[k.Key.Label], why[k.Key.Label] = true, fmt.Sprint(k.Nodes, k.Reasons)
		for _, n := range u.Nodes {
			there[k.Key.Label] = there[k.Key.Label] && k.Nodes[n.Name] == coverage.Present
		}
	}
	for _, key := range u.keys {
		if !there[key] {
			return key + " " + why[key]
		}
	}
	if len(apps) != u.apps {
		return fmt.Sprintf("%d of %d applications", len(apps), u.apps)
	}
	if a, b := trails[0], trails[1]; len(a) != 1 || len(b) != 1 || a[0].Hash == "" || a[0].Hash != b[0].Hash {
		return fmt.Sprintf("the audit trails differ: %+v, %+v", a, b)
	}
	return ""
}

// behind lets a node miss so much that it gets a snapshot from the leader.
func (u *upgrade) behind(i int) {
	u.t.Helper()
	u.end(u.Nodes[i])
	leader := api.NewSocketClient(u.Nodes[0].Config.Socket)
	var clients sync.WaitGroup
	for c := range 32 {
		clients.Go(func() {
			for range 160 { // together more than the leader keeps of its log
				name := fmt.Sprintf("app-%d", 1+c%u.apps)
				app := model.App{Slots: []string{demoCA}, Restart: model.Restart{Kind: model.RestartNone}}
				q := api.PutApplicationRequest{ApplicationRef: api.ApplicationRef{Application: name}, App: app}
				if _, err := api.PutApplication.Call(u.t.Context(), leader, q); err != nil {
					u.t.Error(err)
					return
				}
			}
		})
	}
	clients.Wait()
	snapshots := func(n *demo.Node) int {
		made, _ := filepath.Glob(filepath.Join(n.Config.DataDir, "cluster", "snapshots", "*", "state.bin"))
		return len(made)
	}
	// Raft looks every two to four minutes.
	await.Until(u.t, 6*time.Minute, "the leader makes a snapshot", func() bool { return snapshots(u.Nodes[0]) > 0 })
	u.run(u.Nodes[i], u.older)
	u.openSlots(u.Nodes[i])
	if snapshots(u.Nodes[i]) == 0 {
		u.t.Errorf("%s came back without a snapshot", u.Nodes[i].Name)
	}
}

// lead restarts leaders until a node leads.
func (u *upgrade) lead(i int) {
	u.t.Helper()
	c := api.NewSocketClient(u.Nodes[i].Config.Socket)
	for range 20 {
		var leader string
		u.done(u.Nodes[i].Await(u.t.Context(), "somebody leads", func() (bool, error) {
			s, err := api.GetStatus.Call(u.t.Context(), c, api.None{})
			leader = s.Leader
			return leader != "", err
		}))
		if leader == u.Nodes[i].Name {
			return
		}
		for j, n := range u.Nodes {
			if n.Name == leader {
				u.replace(j, u.older)
			}
		}
	}
	u.t.Fatalf("%s never leads", u.Nodes[i].Name)
}

// noWayBack starts the older program where all nodes run the newer one.
func (u *upgrade) noWayBack() {
	u.t.Helper()
	n := u.Nodes[0]
	u.end(n)
	p := u.older
	ctx, cancel := context.WithTimeout(u.t.Context(), time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, p[0], append(p[1:len(p):len(p)], n.ConfigPath())...).CombinedOutput()
	if err == nil || ctx.Err() != nil {
		u.t.Errorf("the older program runs on an upgraded cluster: %v\n%s", err, out)
	}
	u.t.Logf("the older program says now: %s", out)
}
