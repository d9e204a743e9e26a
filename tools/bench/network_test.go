package bench

import (
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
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
	"github.com/keyferry/keyferry/node/backups"
	requests "github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/miekg/pkcs11"
)

const (
	roundTrip   = 2 * time.Millisecond
	distantTrip = 25 * time.Millisecond
)

// The calls for a new key until another node has signed with it: those that no copy can do without (see PROFILES.md), and the aim.
const (
	floorOnSender   = 10
	floorOnReceiver = 9
	aimOnReceiver   = 50
)

var idleTime = flag.Duration("idle", 0, "how long BenchmarkNetworkIdle counts calls")

// BenchmarkNetwork measures real daemons on simulated network HSMs, and those of KEYFERRY_OLD if that is set.
func BenchmarkNetwork(b *testing.B) {
	t := newTable("Network HSMs", "`make bench-network`: three daemons, each with a **simulated** HSM. A library in front of SoftHSM2 delays each call "+
		"by 2 ms, counts it, and hides the files, which are in memory. It answers searches from an index, because SoftHSM's take 0.3 s among 15,000 "+
		"objects; a real device may be slower. Each key has three objects. \"Own\" is the sum of the times inside SoftHSM and the index, which share the "+
		"two cores with the nodes; it is not subtracted. \"In a row\" is the sum of the delays. Counts include the node's polling. "+
		"New keys and idle periods begin while no node compares all objects. "+
		"The HSMs allow any number of sessions, unless a row says otherwise.")

	client := buildClient(b)
	for _, keys := range []int{50, 500, 5000} {
		b.Run(fmt.Sprint(3*keys), func(b *testing.B) {
			full := stock{label: largeSlot}
			full.tokens, full.serial = certifiedToken(b, keys)
			run := func(b *testing.B, f *fleet, name string) {
				r := &networkRun{side: &side{fleet: f}, table: t, name: fmt.Sprintf("%d objects%s: ", 3*keys, name), old: name != ""}
				r.measure(b, client, full, keys)
			}
			b.Run("new", func(b *testing.B) { run(b, newFleet(b), "") })
			if old := os.Getenv("KEYFERRY_OLD"); old != "" && keys > 50 {
				b.Run("old", func(b *testing.B) { run(b, fleetOf(b, old), ", `"+filepath.Base(filepath.Dir(old))+"`") })
			}
		})
	}

	if !b.Failed() {
		t.save(b)
	}
}

// BenchmarkNetworkDistant measures new keys on HSMs that are as far away as those of cloud services, and the program KEYFERRY_OLD if
// that is set.
func BenchmarkNetworkDistant(b *testing.B) {
	t := newTable("Network HSMs at 25 ms", "`make bench-distant`, which is part of `make bench-network`: the same **simulated** HSMs with 150 objects, "+
		"and 25 ms for each call. The floor is the delay of [the calls that no copy can do without](PROFILES.md#one-key-on-a-network-hsm), one after "+
		"the other. Counts include the node's polling, and the signature.")

	full := stock{label: largeSlot}
	full.tokens, full.serial = certifiedToken(b, 50)
	run := func(b *testing.B, f *fleet, name string) {
		r := &networkRun{side: &side{fleet: f}, table: t, name: name, old: name != "", distant: true}
		r.connect(b, full, full, newStock(b, largeSlot, 0))
		check(b, r.adopt(b, 0, full, model.Automatic))
		r.prepareReceiver(b, full)
		r.ask(b, 0, http.MethodPost, "/slots/"+largeSlot+"/test", nil, nil) // or its first self-test may still run beside the new keys
		for _, n := range r.networks {
			n.Delay(distantTrip)
		}
		r.bothKindsOfKeys(b, 2*time.Second, 3*time.Second)
	}

	b.Run("new", func(b *testing.B) { run(b, newFleet(b), "") })
	if old := os.Getenv("KEYFERRY_OLD"); old != "" {
		b.Run("old", func(b *testing.B) { run(b, fleetOf(b, old), "`"+filepath.Base(filepath.Dir(old))+"`: ") })
	}
	if !b.Failed() {
		t.save(b)
	}
}

// BenchmarkNetworkIdle counts the calls of an idle node with a full slot, for long enough to include its comparisons of all objects.
func BenchmarkNetworkIdle(b *testing.B) {
	t := newTable("An idle network HSM", "`make bench-idle`: one node on the **simulated** HSM of `make bench-network`, with 15,000 objects. "+
		"It has the default budget. The count begins after the first listing and the self-test, and includes the second process.")
	full := stock{label: largeSlot}
	full.tokens, full.serial = certifiedToken(b, 5000)
	r := &networkRun{side: &side{fleet: newFleet(b)}, table: t}
	empty := newStock(b, largeSlot, 0)
	r.connect(b, full, empty, empty)
	check(b, r.adopt(b, 0, full, ""))
	r.awaitKey(b, 0, 1, "key+0001")
	r.ask(b, 0, http.MethodPost, "/slots/"+largeSlot+"/test", nil, nil)
	r.countIdle(max(*idleTime, time.Minute))
	t.save(b)
}

// A networkRun measures one program with one size of token.
type networkRun struct {
	*side
	table    *table
	name     string // begins its rows
	created  int    // new key pairs
	old      bool
	distant  bool // its rows show the floor and the aim for calls
	modules  []hsm.Config
	networks []*hsmtest.Network
	https    requests.Added
}

func (r *networkRun) add(what, measured, beside, ratio string) {
	fmt.Println(r.name+what, "|", measured, "|", beside, "|", ratio) // a run takes minutes
	r.table.add(r.name+what, measured, beside, ratio)
}

func (r *networkRun) measure(b *testing.B, build clientBuild, full stock, keys int) {
	empty := newStock(b, largeSlot, 0)
	r.connect(b, full, full, empty)
	began := time.Now()
	if err := r.adopt(b, 0, full, model.Automatic); err != nil {
		r.add("taking the token", "fails after "+ms(time.Since(began)), "", "")
		b.Log(err)
		return
	}

	r.prepareReceiver(b, full)
	r.idle(b)
	direct := r.bothKindsOfKeys(b, time.Second, 2*time.Second)
	if keys == 50 { // it is there for the number of calls
		return
	}

	check(b, r.adopt(b, 2, empty, ""))
	r.awaitObjects(b, 2, 10) // after the self-test
	r.bulk(b, "first copy, on the receiver", 2, func() {
		r.awaitObjects(b, 2, 3*keys+2*r.created+2) // with the transport key
		r.awaitKey(b, 2, 3, "own0")
	})

	r.clients(b, build, direct)
	r.daemons[1].configure(b, func(file *config.File) { file.Modules[len(file.Modules)-1].Path += ".gone" }) // it only votes
	r.start(b, r.daemons[1])
	r.daemons[0].accepted(b)
	var recovery api.RecoveryCode
	r.ask(b, 0, http.MethodPost, "/backups/code", api.CreateRecoveryCodeRequest{}, &recovery)

	r.bulk(b, "first backup", 0, func() {
		r.ask(b, 0, http.MethodPut, "/backups/code", recovery, nil)
		await.Until(b, 10*time.Minute, "the backup", func() bool {
			var view backups.View
			time.Sleep(100 * time.Millisecond)
			r.ask(b, 0, http.MethodGet, "/backups", nil, &view)
			return !view.Nodes[0].Good.IsZero()
		})
	})
}

// prepareReceiver gives the slot to the second node, and adds a client that can sign there.
func (r *networkRun) prepareReceiver(b *testing.B, full stock) {
	check(b, r.adopt(b, 1, full, ""))
	r.ask(b, 1, http.MethodPost, "/slots/"+largeSlot+"/test", nil, nil)
	r.ask(b, 0, http.MethodPost, "/signing-clients", requests.NewClient{Name: "https", Slot: largeSlot, AllKeys: true}, &r.https)
}

// bothKindsOfKeys measures new keys that Keyferry creates, and then those of another program. It returns the library of that program.
func (r *networkRun) bothKindsOfKeys(b *testing.B, ownAim, otherAim time.Duration) *library {
	create := func(label string) {
		r.ask(b, 0, http.MethodPost, "/slots/"+largeSlot+"/keys", issuing.NewKey{Type: "ec-p256", Label: label, Kind: model.UseOther}, nil)
	}

	r.newKeys(b, "through Keyferry", "own", ownAim, create)
	for name, value := range r.modules[0].Env {
		b.Setenv(name, value)
	}

	b.Setenv("DEVICE_MODULE", copyOf(b, hsmtest.SoftHSMLibrary(b)))
	direct := loadLibrary(b, r.modules[0].Path)
	r.newKeys(b, "by another program", "other", otherAim, func(label string) {
		_, _, err := direct.GenerateKeyPair(direct.session, mechanism(kindP256.generate), named(label, kindP256.size),
			privateTemplate(pkcs11.CKK_EC, true, []byte(label), label)[2:])
		check(b, err)
	})

	return direct
}

// connect starts the daemons with a network HSM each.
func (r *networkRun) connect(b *testing.B, tokens ...stock) {
	for i, d := range r.daemons {
		dir := hsmtest.InMemory(b)
		cfg, network := hsmtest.NewNetwork(b, dir, hsmtest.SoftHSM(b, dir), "indexed")
		tokens[i].copyTo(b, filepath.Join(dir, "tokens"))
		network.Delay(roundTrip)
		r.modules = append(r.modules, cfg)
		r.networks = append(r.networks, network)
		d.configure(b, func(file *config.File) {
			file.Modules = append(file.Modules, config.Module{Name: "network", Path: cfg.Path, Env: cfg.Env})
		})
	}
	r.startAll(b)
}

func (r *networkRun) adopt(b *testing.B, node int, token stock, sync string) error {
	slot := token.slot()
	slot.Sync = sync
	slot.Module = "network"
	slot.Mode = "kept"
	slot.SendKeys = true
	slot.OpenAlone = true
	return r.daemons[node].createSlot(b.Context(), slot)
}

// awaitKey asks a node until some number of nodes have a key. If it has the slot, it first reports what is on its token.
func (r *networkRun) awaitKey(b *testing.B, node, nodes int, label string) {
	await.Until(b, 10*time.Minute, "the nodes have "+label, func() bool {
		var got coverage.Readiness
		r.ask(b, node, http.MethodGet, fmt.Sprintf("/slots/%s/keys/ready?nodes=%d&wait=30&label=%s", largeSlot, nodes, label), nil, &got)
		return got.Ready
	})
}

// awaitObjects waits until the token of a node has n objects, without a call.
func (r *networkRun) awaitObjects(b *testing.B, node, n int) {
	await.Until(b, 20*time.Minute, "the copy", func() bool {
		files, _ := filepath.Glob(r.modules[node].Env["DEVICE_DIR"] + "/tokens/*/*-*.object")
		time.Sleep(time.Duration(n-len(files)) * time.Millisecond)
		return len(files) >= n
	})
}

func (r *networkRun) bulk(b *testing.B, what string, node int, work func()) {
	r.networks[node].Take()
	took := timed(work)
	t := r.networks[node].Take()
	r.add(what, fmt.Sprintf("%s; own %s", ms(took), ms(t.Own)), fmt.Sprintf("%d calls in a row: %s; aim 0.25", t.Calls, ms(t.Waited)),
		fmt.Sprintf("%.2f", took.Seconds()/t.Waited.Seconds()))
}

// awaitQuiet waits until the first two nodes only search for new objects.
func (r *networkRun) awaitQuiet(b *testing.B) {
	most := 40
	if r.distant {
		most = 10 // one session makes only 20 calls in that time
	}

	await.Until(b, 5*time.Minute, "the comparisons of all objects end", func() bool {
		time.Sleep(500 * time.Millisecond)
		return max(r.networks[0].Take().By["C_GetAttributeValue"], r.networks[1].Take().By["C_GetAttributeValue"]) < most
	})
}

func (r *networkRun) idle(b *testing.B) {
	var calls []int
	r.awaitQuiet(b)
	for ; len(calls) < 5; calls = append(calls, r.networks[1].Take().Calls/2) {
		time.Sleep(2 * time.Second)
	}
	r.add("calls of an idle node, in five periods of 2 s", fmt.Sprintf("median %d/s, at most %d/s", medianOf(calls), slices.Max(calls)), "", "")
}

// newKeys measures from the request for a key on the first node until the second has signed with it.
func (r *networkRun) newKeys(b *testing.B, how, prefix string, aim time.Duration, create func(label string)) {
	var took, own []time.Duration
	var calls, sent, searches []int
	for turn := range 5 {
		time.Sleep(time.Second + time.Duration(turn)*170*time.Millisecond)
		r.awaitQuiet(b)
		label := fmt.Sprint(prefix, turn)
		r.created++

		took = append(took, timed(func() {
			create(label)
			r.awaitKey(b, 2, 2, label)
			r.signOn(b, r.daemons[1], label)
		}))

		source := r.networks[0].Take()
		receiver := r.networks[1].Take()
		own = append(own, source.Own+receiver.Own)
		calls = append(calls, receiver.Calls)
		sent = append(sent, source.Calls)
		searches = append(searches, source.By["C_FindObjectsInit"]+receiver.By["C_FindObjectsInit"])
		if r.old && turn == 2 { // each takes many seconds
			break
		}
	}

	if r.distant {
		r.addDistant(how, aim, took, medianOf(sent), medianOf(calls))
		return
	}
	r.add("a new key "+how+", until another node has signed",
		fmt.Sprintf("median %s, worst %s of %d; own %s; %d calls on the receiver, %d searches on both", ms(medianOf(took)), ms(slices.Max(took)),
			len(took), ms(medianOf(own)), medianOf(calls), medianOf(searches)), "aim "+ms(aim), fmt.Sprintf("%.2f", medianOf(took).Seconds()/aim.Seconds()))
}

// addDistant adds the rows for new keys on distant HSMs. The ratios are to the aim, and to the floor.
func (r *networkRun) addDistant(how string, aim time.Duration, took []time.Duration, onSender, onReceiver int) {
	const floor = (floorOnSender + floorOnReceiver) * distantTrip
	median := medianOf(took)
	r.add("a new key "+how+", until another node has signed", fmt.Sprintf("median %s, worst %s of %d", ms(median), ms(slices.Max(took)), len(took)),
		fmt.Sprintf("aim %s; floor %s", ms(aim), ms(floor)), fmt.Sprintf("%.2f; %.1f", median.Seconds()/aim.Seconds(), median.Seconds()/floor.Seconds()))
	r.add("its calls on the receiver", fmt.Sprintf("%d; on the sender %d", onReceiver, onSender),
		fmt.Sprintf("aim %d; floor %d", aimOnReceiver, floorOnReceiver),
		fmt.Sprintf("%.2f; %.1f", float64(onReceiver)/aimOnReceiver, float64(onReceiver)/floorOnReceiver))
}

func (r *networkRun) signOn(b *testing.B, d *daemon, label string) {
	body := fmt.Sprintf(`{"key": %q, "mechanism": "ecdsa", "hash": "sha256", "digest": "%s="}`, label, strings.Repeat("A", 43))
	q, err := http.NewRequest(http.MethodPost, strings.TrimSuffix(d.console, "/")+"/api/v1/sign", strings.NewReader(body))
	check(b, err)
	q.Header = http.Header{"Authorization": {"Bearer " + r.https.Token}, "Content-Type": {"application/json"}}
	resp, err := (&http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}).RoundTrip(q)
	check(b, err)
	defer resp.Body.Close()
	answer, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		b.Fatalf("%s: %s", resp.Status, answer)
	}
}

// clients measures signatures through the module, and a restart of the first node. The others stay down.
func (r *networkRun) clients(b *testing.B, build clientBuild, direct *library) {
	var added requests.Added
	r.ask(b, 0, http.MethodPost, "/signing-clients", requests.NewClient{Name: "module", Slot: largeSlot, AllKeys: true, PKCS11: true, PerMinute: 1_000_000}, &added)
	m := build.enroll(b, added.EnrollmentCode)
	m.startAgent(b)
	m.usable(b, r.fleet)
	client := loadLibrary(b, m.module)

	sign := signs(keyKind{name: "key 0001", sign: pkcs11.CKM_ECDSA}, true)
	rates := func(l *library, delay time.Duration, sessions int) (t turns) {
		for _, n := range r.networks {
			n.Delay(delay)
			n.Limit(sessions, false)
		}
		for range clientRounds {
			t = append(t, rateOn(b, 32, sign, l))
		}
		return t
	}

	three := rates(client, roundTrip, 8)

	r.daemons[1].kill()
	r.daemons[2].kill()
	limited := rates(client, roundTrip, 8)
	r.add("signatures of 32 threads on three HSMs that allow 8 sessions", three.rates(), "one of them: "+limited.rates()+"; aim 2.5", three.over(limited))

	once := sign(b, client, client.session)
	r.daemons[0].kill()
	r.networks[0].Limit(0, false)
	r.networks[0].Take()
	began := time.Now()
	r.start(b, r.daemons[0])
	await.Until(b, 5*time.Minute, "a signature", func() bool { return once() == nil })
	took := time.Since(began)
	t := r.networks[0].Take()
	r.add("from a restart to the next signature of a running program", fmt.Sprintf("%s; own %s", ms(took), ms(t.Own)),
		"aim 2 s", fmt.Sprintf("%.2f", took.Seconds()/2))
	r.awaitKey(b, 0, 1, "own0")
	r.add("from a restart until the token is listed", ms(time.Since(began)), "", "")

	for _, delay := range []time.Duration{5 * roundTrip, roundTrip} {
		one := rates(client, delay, 0)
		floor := rates(direct, delay, 0)
		r.add("signatures of 32 threads on one node, at "+ms(delay)+" a call", one.rates(), "direct: "+floor.rates()+"; aim 0.9", one.over(floor))
	}
}
