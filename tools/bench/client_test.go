package bench

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	requests "github.com/keyferry/keyferry/node/clients/signing"
	"github.com/miekg/pkcs11"
	toml "github.com/pelletier/go-toml/v2"
)

const (
	clientRounds = 5
	clientTurn   = 600 * time.Millisecond
)

// BenchmarkClient measures a PKCS#11 client: its rates, its delay when a node fails, how it uses slow HSMs, and its first search.
func BenchmarkClient(b *testing.B) {
	t := newTable("PKCS#11 clients", "`make bench-client`: a program uses the module and its agent, on three daemons with SoftHSM2. Beside it, it uses "+
		"SoftHSM2 directly, and `p11-kit server` behind stunnel with mutual TLS and `TCP_NODELAY`. The threads share 1, 2 or 8 connections to p11-kit, "+
		"each with a server process, and the best of these counts. All run on one machine, and take turns of 0.6 seconds. "+
		"Rates and ratios are medians of five turns, with the lowest and highest in parentheses. "+
		"The rows with an aim are the medians of three such runs, each on a new cluster. Only Keyferry checks rights and verifies each signature. "+
		"The program asks for the length of each signature first, except in the row with one `C_Sign`. "+
		"The rows with a record take turns of 160 signatures, because of its daily limit; each waits until the node's disk has its record, "+
		"and the audit log gets most records after the turn. "+
		"For slow HSMs, a library in front of SoftHSM2 waits in `C_Sign`. The large slot is on one node.")
	build := buildClient(b)
	if clientAims(b, t, build) && b.Run("Use", func(b *testing.B) { clientUse(b, t, build) }) &&
		b.Run("Record", func(b *testing.B) { clientRecord(b, t, build) }) &&
		b.Run("Search", func(b *testing.B) { firstSearch(b, t, build, *searchedKeys) }) {
		t.save(b)
	} else {
		b.Log(t)
	}
}

var searchedKeys = flag.Int("searched", 5000, "`number` of keys in the slot that a PKCS#11 client searches")

// newClientFleet starts three daemons, and an agent that can use them all.
func newClientFleet(b *testing.B, build clientBuild) (*fleet, machine) {
	f := newFleet(b)
	f.startAll(b)
	var added requests.Added
	check(b, f.daemons[0].ask(b.Context(), http.MethodPost, "/signing-clients",
		requests.NewClient{Name: "bench", Slot: demo.GeneratedSlot, AllKeys: true, PKCS11: true, Rights: []string{"sign", "create", "aes"}, PerMinute: 1_000_000}, &added))

	m := build.enroll(b, added.EnrollmentCode)
	m.startAgent(b)
	m.usable(b, f)
	return f, m
}

func clientUse(b *testing.B, t *table, build clientBuild) {
	f, m := newClientFleet(b, build)
	client := loadLibrary(b, m.module).withKeys(b)
	beside := newRivals(b, client)
	for _, row := range []rateRow{
		{"P-256 with one `C_Sign`", 8, signs(kindP256, true), []int{1, 2, 8}},
		{"RSA-2048", 1, signs(kindRSA, false), []int{1}},
		{"RSA-2048", 8, signs(kindRSA, false), []int{1, 2, 8}},
		{"AES-GCM of 1 KiB", 8, encrypts, nil},
	} {
		beside.measure(b, row).addTo(t, row, "")
	}

	var created, bare []time.Duration
	for i := range 9 {
		created = append(created, timed(func() { client.generate(b, kindP256, fmt.Sprint("new ", i)) }))
		bare = append(bare, timed(func() { beside.direct.generate(b, kindP256, fmt.Sprint("new ", i)) }))
	}
	t.beside("`C_GenerateKeyPair` for P-256, which returns when two nodes have the key", created, "direct, on one token", medianOf(bare))

	var killed, frozen []time.Duration
	for _, d := range slices.Concat(f.daemons, f.daemons) {
		killed = append(killed, client.slowest(b, d.kill))
		f.start(b, d)
		m.usable(b, f)
		frozen = append(frozen, client.slowest(b, func() { d.cmd.Process.Signal(syscall.SIGSTOP) }))
		d.cmd.Process.Signal(syscall.SIGCONT)
		m.usable(b, f)
	}
	t.against("the slowest signature of four threads when a node is killed", killed, 100*time.Millisecond, 100*time.Millisecond)
	t.against("the same when a node freezes", frozen, time.Second, time.Second)

	f.slowHSMs(b, m, 50)
	const threads = 48
	p256 := signs(kindP256, false)
	var three, one turns
	for range clientRounds {
		three = append(three, rateOn(b, threads, p256, client))
	}
	f.daemons[1].kill()
	f.daemons[2].kill()
	for range clientRounds {
		one = append(one, rateOn(b, threads, p256, client))
	}
	t.add(fmt.Sprintf("three HSMs that take 50 ms, threads: %d", threads), three.rates(), "one of them: "+one.rates(), three.over(one))
}

// firstSearch measures a new program from C_Initialize until it has found one key of many.
func firstSearch(b *testing.B, t *table, build clientBuild, keys int) {
	const slot, wanted = "searched", "key 0001"
	c := newCluster(b, 1)
	c.fill(b, slot, "P-256", keys)
	c.settle(b, slot, keys)
	serve(b, c.nodes[0])
	added, err := c.nodes[0].Signing.Add(b.Context(), console, requests.NewClient{Name: "bench", Slot: slot, AllKeys: true, Uses: model.KeyKinds(), PKCS11: true})
	check(b, err)
	m := build.enroll(b, added.EnrollmentCode)
	stop := m.startAgent(b)

	client := loadLibrary(b, m.module)
	search := func() {
		check(b, client.Finalize())
		client.login(b)
		client.find(b, pkcs11.CKO_PRIVATE_KEY, wanted)
	}

	var first, later, bare []time.Duration
	for range 3 {
		first = append(first, timed(search))
		later = append(later, timed(search))
		stop()
		stop = m.startAgent(b)
	}

	for range 3 { // afterwards, because a login makes the node look at its token
		bare = append(bare, timed(func() {
			c.reopen(b)
			_, err := c.token(b, 0, slot).find(pkcs11.CKO_PRIVATE_KEY, []byte(wanted))
			check(b, err)
		}))
	}

	what := fmt.Sprintf("from `C_Initialize` to the first search among %d keys, ", keys)
	add := func(when string, took []time.Duration) {
		mid := medianOf(took)
		floor := medianOf(bare)
		t.add(what+when, fmt.Sprintf("median %s, worst %s of %d", ms(mid), ms(slices.Max(took)), len(took)), "direct: "+ms(floor),
			fmt.Sprintf("%.3f", mid.Seconds()/floor.Seconds()))
	}

	add("with a new agent", first)
	add("for the next program", later)
}

func timed(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

func medianOf[T cmp.Ordered](values []T) T {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// turns has a figure for each turn.
type turns []float64

func (t turns) median() float64 { return medianOf(t) }

func (t turns) rates() string {
	return fmt.Sprintf("%.0f/s (%.0f to %.0f)", t.median(), slices.Min(t), slices.Max(t))
}

// over compares each turn with that of another in the same round.
func (t turns) over(other turns) string {
	ratios := make(turns, len(t))
	for i := range t {
		ratios[i] = t[i] / other[i]
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", ratios.median(), slices.Min(ratios), slices.Max(ratios))
}

// slowest returns the longest signature of a turn, early in which a fault happens.
func (l *library) slowest(b *testing.B, fault func()) time.Duration {
	var longest atomic.Int64
	done := make(chan struct{})
	start := sync.OnceFunc(func() { time.AfterFunc(clientTurn/4, func() { fault(); close(done) }) })
	rateOn(b, 4, func(b *testing.B, l *library, s pkcs11.SessionHandle) func() error {
		sign := signs(kindP256, false)(b, l, s)
		return func() error {
			start()
			began := time.Now()
			err := sign()
			for took := int64(time.Since(began)); ; {
				if old := longest.Load(); took <= old || longest.CompareAndSwap(old, took) {
					return err
				}
			}
		}
	}, l)

	<-done
	return time.Duration(longest.Load())
}

func (f *fleet) startAll(b *testing.B) {
	for _, d := range f.daemons {
		f.start(b, d)
	}
	f.settled(b)
}

// slowHSMs restarts the daemons with modules that take some milliseconds for each signature.
func (f *fleet) slowHSMs(b *testing.B, m machine, milliseconds uint) {
	var modules []*hsmtest.Faulty
	for _, d := range f.daemons {
		d.kill()
		d.configure(b, func(file *config.File) {
			module := &file.Modules[0]
			slow, faulty := hsmtest.NewFaulty(b, filepath.Dir(d.conf), hsm.Config{Path: module.Path, Env: maps.Clone(module.Env)})
			module.Path = slow.Path
			module.Env = slow.Env
			modules = append(modules, faulty)
		})
	}

	f.startAll(b)
	m.usable(b, f)
	for _, faulty := range modules {
		faulty.Set(b, hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Slow, Value: milliseconds})
	}
}

// configure changes the configuration of a daemon that is stopped.
func (d *daemon) configure(b *testing.B, change func(*config.File)) {
	file, err := config.Read(d.conf)
	check(b, err)
	change(&file)
	text, err := toml.Marshal(file)
	check(b, err)
	check(b, os.WriteFile(d.conf, text, 0o600))
}
