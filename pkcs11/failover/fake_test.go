package failover

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A fake stands in for a node, in memory and in virtual time. Its signature is its name.
type fake struct {
	name string
	mux  p11client.Mux
	hsm  chan struct{} // its capacity is how many signatures it makes at once

	mu         sync.Mutex
	life       context.Context
	kill       context.CancelFunc
	thawed     chan struct{} // closed unless it is frozen
	latency    time.Duration
	fails      map[string]p11client.Code // by operation; "" for all
	lasting    bool                      // those failures need a person
	noCurve    bool                      // those failures are about the curve of a new key
	keepsUsage bool                      // those failures are about a usage that a key keeps
	knows      string                    // the client's certificate
	index      uint64
	alone      bool // without a majority
	listing    p11client.Listing
	can        *p11client.Abilities
	calls      map[string]int
	requests   []p11client.RequestID
	during     func(op string) // runs in each request
}

func (f *fake) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fake) start()  { f.set(func() { f.life, f.kill = context.WithCancel(context.Background()) }) }
func (f *fake) stop()   { f.set(func() { f.kill() }) }
func (f *fake) freeze() { f.set(func() { f.thawed = make(chan struct{}) }) }
func (f *fake) thaw()   { f.set(func() { close(f.thawed) }) }

func (f *fake) fail(op string, code p11client.Code) { f.set(func() { f.fails[op] = code }) }

func (f *fake) count(op string) (n int) {
	f.set(func() { n = f.calls[op] })
	return n
}

// awake waits while the node is frozen.
func (f *fake) awake(ctx context.Context) error {
	var thawed chan struct{}
	f.set(func() { thawed = f.thawed })
	select {
	case <-thawed:
	case <-ctx.Done():
	}
	return ctx.Err()
}

func handle[Q, R any](f *fake, op p11client.Op[Q, R], answer func(p11client.Caller, Q) (R, error)) {
	op.Handle(&f.mux, func(ctx context.Context, c p11client.Caller, request Q) (reply R, err error) {
		if err := f.awake(ctx); err != nil {
			return reply, err
		}

		f.mu.Lock()
		f.calls[op.Name]++
		code := f.fails[op.Name]
		latency := f.latency
		during := f.during
		if code == "" {
			code = f.fails[""]
		}
		if string(c.Certificate) != f.knows {
			code = p11client.UnknownClient
		}
		if code == "" {
			reply, err = answer(c, request)
		}
		f.mu.Unlock()

		if code != "" {
			e := p11client.Errorf(code, "%s says %s", f.name, code)
			f.set(func() {
				e.Lasting = f.lasting
				e.NoCurve = f.noCurve
				e.KeepsUsage = f.keepsUsage
			})
			return reply, e
		}

		if during != nil {
			during(op.Name)
		}

		if op.Name == p11client.OpSign.Name {
			f.hsm <- struct{}{}
			retry.Sleep(ctx, latency)
			<-f.hsm
		}

		if f.awake(ctx) != nil {
			time.Sleep(time.Nanosecond) // a killed node's connections close before it can answer
		}
		return reply, err
	})
}

const pin = "the right PIN"

var (
	secret = []byte("secret")
	proof  = p11client.NewProof(secret, []byte(pin))
)

func certificate(name string) *tls.Certificate {
	return &tls.Certificate{Certificate: [][]byte{[]byte(name)}}
}

func key(ref, label string) p11client.Object {
	return p11client.Object{Class: p11client.PrivateKey, Ref: ref, Label: label, Value: []byte("public " + ref)}
}

func newFake(name string) *fake {
	f := &fake{name: name, hsm: make(chan struct{}, 1), thawed: make(chan struct{}), latency: time.Millisecond, knows: "first", index: 10,
		fails: map[string]p11client.Code{}, calls: map[string]int{}, listing: p11client.Listing{Index: 10, Complete: true}}
	f.start()
	f.thaw()
	changed := func(id p11client.RequestID, objects ...p11client.Object) (p11client.Changed, error) {
		f.requests = append(f.requests, id)
		return p11client.Changed{Objects: objects, Index: 20}, nil
	}

	handle(f, p11client.OpHello, func(p11client.Caller, p11client.None) (p11client.Welcome, error) {
		return p11client.Welcome{Node: name, Index: f.index, Current: !f.alone, Abilities: f.can}, nil
	})

	handle(f, p11client.OpLogin, func(c p11client.Caller, _ p11client.None) (none p11client.None, err error) {
		if !slices.Equal(c.Proof, proof) {
			err = p11client.Errorf(p11client.WrongPIN, "wrong")
		}
		return none, err
	})

	handle(f, p11client.OpSign, func(p11client.Caller, p11client.Sign) (p11client.Data, error) {
		return p11client.Data{Bytes: []byte(name)}, nil
	})

	handle(f, p11client.OpSecret, func(p11client.Caller, p11client.Secret) (none p11client.Data, err error) { return none, nil })
	handle(f, p11client.OpWrap, func(_ p11client.Caller, r p11client.Wrap) (p11client.Data, error) {
		if r.Under == "not on "+name {
			return p11client.Data{}, p11client.Errorf(p11client.NoKey, "no wrapping key")
		}
		return p11client.Data{Bytes: []byte(r.Key)}, nil
	})

	handle(f, p11client.OpList, func(_ p11client.Caller, r p11client.List) (p11client.Listing, error) {
		l := f.listing
		if l.Version = fmt.Sprint(name, l.Objects, l.Gaps); l.Version == r.Known {
			l.Objects = nil
			l.Gaps = p11client.Gaps{}
		}
		return l, nil
	})

	handle(f, p11client.OpGenerate, func(_ p11client.Caller, r p11client.Generate) (p11client.Changed, error) {
		if slices.Contains(r.Beside, "not on "+name) {
			return p11client.Changed{}, p11client.Errorf(p11client.NoKey, "no wrapping key")
		}
		k := key("new on "+name, r.Label)
		k.Temporary = r.Temporary
		return changed(r.Request, k)
	})

	handle(f, p11client.OpRename, func(_ p11client.Caller, r p11client.Rename) (p11client.Changed, error) {
		return changed(r.Request, key(r.Ref, r.Label))
	})
	handle(f, p11client.OpDestroy, func(_ p11client.Caller, r p11client.Destroy) (p11client.Changed, error) { return changed(r.Request) })
	return f
}

// A rig is a Slot with fake nodes.
type rig struct {
	*testing.T
	*Slot
	fakes   []*fake
	a, b, c *fake
}

// inRig runs a test with the nodes a, b and c, once they are connected.
func inRig(t *testing.T, name string, test func(r *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &rig{T: t, a: newFake("a"), b: newFake("b"), c: newFake("c")}
			r.fakes = []*fake{r.a, r.b, r.c}
			r.restart()
			defer func() {
				r.Close()
				r.each((*fake).stop)
				time.Sleep(time.Minute)
			}()
			synctest.Wait()
			test(r)
		})
	})
}

func (r *rig) clientOf(fakes ...*fake) Client {
	c := Client{Certificate: certificate("first")}
	for _, f := range fakes {
		c.Welcome.Nodes = append(c.Welcome.Nodes, p11client.Node{Name: f.name, Address: f.name, HasSlot: true})
	}
	return c
}

// restart is a restart of the agent.
func (r *rig) restart() {
	if r.Slot != nil {
		r.Close()
	}
	r.Slot = New(Config{Secret: secret, Log: slog.New(slog.DiscardHandler), Dial: r.dial}, r.clientOf(r.fakes...))
}

func (r *rig) dial(ctx context.Context, n p11client.Node, c *tls.Certificate) (*p11client.Conn, error) {
	f := r.named(n.Address)
	if f == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}

	var life context.Context
	f.set(func() { life = f.life; f.calls["dial"]++ })
	if life.Err() != nil {
		return nil, syscall.ECONNREFUSED
	}
	if err := f.awake(ctx); err != nil {
		return nil, err
	}

	near, far := net.Pipe()
	go f.mux.Serve(life, far, c.Certificate[0])
	return &p11client.Conn{Conn: near}, nil
}

func (r *rig) named(name string) *fake {
	if i := slices.IndexFunc(r.fakes, func(f *fake) bool { return f.name == name }); i >= 0 {
		return r.fakes[i]
	}
	return nil
}

func (r *rig) each(do func(*fake)) {
	for _, f := range r.fakes {
		do(f)
	}
}

func (r *rig) total(op string) (n int) {
	r.each(func(f *fake) { n += f.count(op) })
	return n
}

func (r *rig) trySign(key string) (by string, took time.Duration, err error) {
	start := time.Now()
	signature, err := r.Sign(r.Context(), proof, p11client.Sign{Key: key})
	return string(signature), time.Since(start), err
}

// sign returns the node that has signed.
func (r *rig) sign(limit time.Duration) string {
	r.Helper()
	by, took, err := r.trySign("k")
	if err != nil || took > limit {
		r.Errorf("a signature took %v, and may take %v: %v", took, limit, err)
	}
	return by
}

// rate returns the signatures a second that callers get.
func (r *rig) rate(callers, each int) float64 {
	start := time.Now()
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			// Requests of the same instant reach the HSM in any order, and one that is overtaken is sent to a second node.
			time.Sleep(time.Duration(i) * time.Microsecond)
			for range each {
				r.sign(RetryTimeout)
			}
		})
	}
	wg.Wait()
	return float64(callers*each) / time.Since(start).Seconds()
}

func (r *rig) wantCode(err error, want p11client.Code) {
	r.Helper()
	if p11client.CodeOf(err) != want {
		r.Fatalf("%v (%s), want %q", err, p11client.CodeOf(err), want)
	}
}

// wantLabels searches, and compares the labels in the order of their keys.
func (r *rig) wantLabels(want string) *p11client.Objects {
	r.Helper()
	objects, err := r.Objects(r.Context())
	r.wantCode(err, "")
	var labels []string
	for _, o := range objects.All {
		labels = append(labels, o.Label)
	}
	if got := strings.Join(labels, " "); got != want {
		r.Errorf("the search finds %q, want %q", got, want)
	}
	return objects
}

func (f *fake) lists(index uint64, complete bool, objects ...p11client.Object) {
	f.set(func() { f.listing = p11client.Listing{Index: index, Complete: complete, Objects: objects} })
}
