package failover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const ms = time.Millisecond

func TestLoadIsSpread(t *testing.T) {
	for _, c := range []struct{ capacity, callers int }{{1, 3}, {1, 8}, {1, 40}, {4, 12}, {4, 30}} {
		inRig(t, fmt.Sprintf("%d at once, %d callers", c.capacity, c.callers), func(r *rig) {
			r.each(func(f *fake) {
				f.set(func() {
					f.latency = 50 * ms
					f.hsm = make(chan struct{}, c.capacity)
				})
			})
			if got, one := r.rate(c.callers, 12), float64(20*c.capacity); got < 2.85*one {
				r.Errorf("%.1f signatures a second, and one node makes %.0f", got, one)
			}
			if got := r.total("sign"); got > c.callers*12*101/100 {
				r.Errorf("%d signatures for %d requests", got, c.callers*12)
			}
		})
	}

	inRig(t, "one caller avoids a slow node, and returns when it is fast", func(r *rig) {
		r.a.set(func() { r.a.latency = 40 * ms })
		if got := r.rate(1, 200); got < 800 {
			r.Errorf("%.0f signatures a second", got)
		}
		r.each(func(f *fake) { f.set(func() { f.latency = 20 * ms }) })
		r.a.set(func() { r.a.latency = ms })
		r.rate(1, 1000)
		if by := r.sign(ms); by != "a" {
			r.Errorf("%s signs", by)
		}
	})

	inRig(t, "overload makes few duplicates, and bounded connections", func(r *rig) {
		r.each(func(f *fake) { f.set(func() { f.latency = 20 * ms }) })
		r.rate(250, 4)
		if got := r.total("sign"); got > 1070 {
			r.Errorf("%d signatures for 1000 requests", got)
		}
		r.each(func(f *fake) {
			if f.count("dial") > maxRequests+warmConns {
				r.Errorf("%s got %d connections", f.name, f.count("dial"))
			}
		})
	})

	inRig(t, "a slow key is not taken for a frozen node", func(r *rig) {
		r.rate(1, 10)
		r.each(func(f *fake) { f.set(func() { f.latency = 2 * time.Second }) })
		for range 20 {
			_, _, err := r.trySign("large")
			r.wantCode(err, "")
		}
		if got := r.total("sign") - 10; got > 24 {
			r.Errorf("%d signatures for 20 requests", got)
		}
	})
}

func TestOwnNode(t *testing.T) {
	onNodeC := func(r *rig, capacity int) {
		r.each(func(f *fake) {
			f.set(func() {
				f.latency = 50 * ms
				f.hsm = make(chan struct{}, capacity)
			})
		})
		client := *r.client.Load()
		client.OwnNode = "c"
		r.Update(client)
	}

	inRig(t, "it gets all that it manages without a queue", func(r *rig) {
		onNodeC(r, 8)
		r.rate(6, 10)
		elsewhere := r.a.count("sign") + r.b.count("sign")
		r.rate(6, 50)
		if more := r.a.count("sign") + r.b.count("sign") - elsewhere; more > 10 {
			r.Errorf("%d of 300 signatures were made elsewhere", more)
		}
	})

	for _, c := range []struct{ capacity, callers int }{{1, 3}, {1, 40}, {4, 12}, {8, 48}} {
		inRig(t, fmt.Sprintf("the others help it with %d callers, at %d each", c.callers, c.capacity), func(r *rig) {
			onNodeC(r, c.capacity)
			if got, one := r.rate(c.callers, 100), float64(20*c.capacity); got < 2.9*one {
				r.Errorf("%.1f signatures a second, and one node makes %.0f", got, one)
			}
		})
	}

	inRig(t, "it is left while it is frozen", func(r *rig) {
		onNodeC(r, 8)
		r.rate(1, 5)
		r.c.freeze()
		r.sign(201 * ms)
		r.sign(51 * ms)

		r.c.thaw()
		time.Sleep(helloTimeout + maxHelloBackoff)
		if by := r.sign(51 * ms); by != "c" {
			r.Errorf("%s signs", by)
		}
	})

	inRig(t, "it is left if its HSM is much slower", func(r *rig) {
		onNodeC(r, 1)
		r.a.set(func() { r.a.latency = ms })
		r.rate(1, 3*compareEvery)
		if by := r.sign(2 * ms); by != "a" {
			r.Errorf("%s signs", by)
		}
	})
}

func TestFailOver(t *testing.T) {
	inRig(t, "killed", func(r *rig) {
		r.named(r.sign(ms)).stop()
		dials := r.c.count("dial")
		r.rate(1, 5)
		r.b.stop()
		if by := r.sign(ms); by != "c" || r.c.count("dial") != dials {
			r.Errorf("%s signs, after %d handshakes", by, r.c.count("dial"))
		}
	})

	inRig(t, "frozen", func(r *rig) {
		r.rate(1, 5)
		r.a.freeze()
		r.sign(60 * ms)
		for range 100 {
			r.sign(ms)
			time.Sleep(time.Second)
		}
		r.a.thaw()
		time.Sleep(helloTimeout + maxHelloBackoff)
		r.rate(3, 1)
		if r.a.count("sign") < 5 {
			r.Error("the node is not used again")
		}
	})

	inRig(t, "two are frozen at the very first request", func(r *rig) {
		r.a.freeze()
		r.b.freeze()
		r.restart()
		r.sign(2*unknownSilence + ms)
	})

	inRig(t, "an HSM hangs on a node that answers", func(r *rig) {
		r.rate(3, 5)
		r.a.set(func() { r.a.latency = 30 * time.Second })
		for range 50 {
			r.sign(60 * ms)
			time.Sleep(time.Second)
		}
		r.a.set(func() { r.a.latency = 0 })
	})

	inRig(t, "a stale connection is no failure", func(r *rig) {
		r.a.stop()
		r.a.start()
		synctest.Wait()
		if by := r.sign(ms); by != "a" {
			r.Errorf("%s signs", by)
		}
	})

	inRig(t, "connections are replaced before nodes close them", func(r *rig) {
		time.Sleep(10*p11client.IdleTimeout + time.Second)
		dials := r.total("dial")
		r.rate(3*warmConns, 1)
		if r.total("dial") != dials {
			r.Error("a request needed a handshake")
		}
	})

	inRig(t, "all are away for a while", func(r *rig) {
		r.each((*fake).stop)
		time.AfterFunc(15*time.Second, r.c.start)
		r.sign(15*time.Second + maxBackoff + ms)
	})

	inRig(t, "giving up names each reason", func(r *rig) {
		r.a.stop()
		r.b.freeze()
		r.c.fail("sign", p11client.SlotClosed)
		_, took, err := r.trySign("k")
		r.wantCode(err, p11client.Unavailable)
		for _, want := range []string{"a: connection refused", "b: it does not answer", "c says slot_closed"} {
			if !strings.Contains(err.Error(), want) || took != RetryTimeout {
				r.Errorf("after %v, %q is missing in %q", took, want, err)
			}
		}
		if f := r.Failures(); len(f) != 1 || f[0].Message != err.Error() {
			r.Errorf("failures: %v", f)
		}
	})

	inRig(t, "a slot that is closed everywhere", func(r *rig) {
		r.each(func(f *fake) {
			for _, op := range []string{"sign", "list", "generate"} {
				f.fail(op, p11client.SlotClosed)
			}
			f.set(func() { f.lasting = f != r.c })
		})
		time.AfterFunc(10*time.Second, func() { r.c.fail("sign", "") })
		r.sign(11 * time.Second) // c opens it automatically

		r.c.fail("sign", p11client.SlotClosed)
		r.c.set(func() { r.c.lasting = true })
		start := time.Now()
		_, _, signing := r.trySign("k")
		_, searching := r.Objects(r.Context())
		_, generating := r.generate(false)
		for _, err := range []error{signing, searching, generating} {
			r.wantCode(err, p11client.SlotClosed)
			if !strings.Contains(err.Error(), "b says slot_closed") || time.Since(start) > 0 {
				r.Errorf("after %v: %v", time.Since(start), err)
			}
		}
	})

	inRig(t, "a key on one node, or on none", func(r *rig) {
		r.a.fail("sign", p11client.NoKey)
		r.b.fail("sign", p11client.Unsupported)
		r.rate(1, 50)
		if r.total("sign") != 52 {
			r.Errorf("%d requests for 50 signatures", r.total("sign"))
		}
		r.c.fail("sign", p11client.NoKey)
		_, took, err := r.trySign("k")
		r.wantCode(err, p11client.Unsupported)
		if took > 0 {
			r.Errorf("that took %v", took)
		}
	})

	inRig(t, "the curve is the cause only if all nodes say so", func(r *rig) {
		r.each(func(f *fake) { f.fail("generate", p11client.Unsupported) })
		for _, f := range []*fake{r.a, r.b, r.c} {
			f.set(func() { f.noCurve = true })
			_, err := r.generate(false)
			r.wantCode(err, p11client.Unsupported)
			if p11client.LacksCurve(err) != (f == r.c) {
				r.Errorf("with the nodes up to %s, LacksCurve is %v", f.name, p11client.LacksCurve(err))
			}
		}
	})

	inRig(t, "a usage is kept if one node says so", func(r *rig) {
		r.each(func(f *fake) { f.fail("generate", p11client.Unsupported) })
		r.b.set(func() { r.b.keepsUsage = true })
		if _, err := r.generate(false); !p11client.KeepsUsage(err) {
			r.Errorf("the error does not say so: %v", err)
		}
	})

	inRig(t, "a caller gives up", func(r *rig) {
		r.each((*fake).freeze)
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		start := time.Now()
		if _, err := r.Sign(ctx, proof, p11client.Sign{}); err == nil || time.Since(start) != time.Second {
			r.Errorf("%v after %v", err, time.Since(start))
		}
	})

	inRig(t, "nodes are added, moved and removed", func(r *rig) {
		client := r.clientOf(r.b)
		r.Update(client)
		r.rate(3, 3)
		if r.b.count("sign") != 9 {
			r.Error("removed nodes sign")
		}

		client = r.clientOf(r.a, r.c)
		client.Welcome.Nodes[0].Address = "unreachable"
		client.Welcome.Nodes[1].Address = "c"
		client.Addresses = map[string]string{"a": "a", "c": "its former address"}
		r.Update(client)
		time.Sleep(2 * helloTimeout)
		r.rate(2, 3)
		if r.a.count("sign") != 3 || r.c.count("sign") != 3 {
			r.Errorf("a signs %d times, and c %d", r.a.count("sign"), r.c.count("sign"))
		}
	})
}

func TestRefusals(t *testing.T) {
	for _, code := range []p11client.Code{
		p11client.Invalid, p11client.WrongPIN, p11client.BadCiphertext, p11client.RightDenied, p11client.UseDenied, "of a later version",
	} {
		inRig(t, string(code), func(r *rig) {
			r.a.fail("sign", code)
			_, _, err := r.trySign("k")
			r.wantCode(err, code)
			if r.total("sign") != 1 {
				r.Error("another node was asked")
			}
		})
	}

	inRig(t, "a node that has not heard of a right", func(r *rig) {
		r.a.fail("sign", p11client.RightDenied)
		r.c.set(func() { r.c.index++ })
		if by := r.sign(ms); by != "c" {
			r.Errorf("%s signs", by)
		}
	})

	inRig(t, "a node that has not heard of the client", func(r *rig) {
		r.a.fail("", p11client.UnknownClient)
		r.sign(ms)
	})

	inRig(t, "a node without a majority does not overrule a revocation", func(r *rig) {
		r.a.fail("", p11client.UnknownClient)
		r.b.fail("", p11client.UnknownClient)
		r.c.set(func() { r.c.alone = true })
		_, _, err := r.trySign("k")
		r.wantCode(err, p11client.UnknownClient)
	})

	inRig(t, "a node that has not heard of the new certificate", func(r *rig) {
		client := r.clientOf(r.fakes...)
		client.Certificate, client.Previous = certificate("second"), client.Certificate
		r.b.set(func() { r.b.knows = "second" })
		r.Update(client)
		r.b.stop()
		r.c.stop()
		r.sign(ms)
		if !r.Probe(r.Context())[0].Previous {
			r.Error("the probe does not tell")
		}

		r.a.set(func() { r.a.knows = "second" })
		r.sign(ms)
		r.a.set(func() { r.a.knows = "neither" })
		_, _, err := r.trySign("k")
		r.wantCode(err, p11client.UnknownClient)
	})
}

func TestPIN(t *testing.T) {
	inRig(t, "", func(r *rig) {
		login := func(user uint32, pin string, code p11client.Code, wait time.Duration) {
			r.Helper()
			start := time.Now()
			_, err := r.Login(WithUser(r.Context(), user), []byte(pin))
			r.wantCode(err, code)
			if time.Since(start) != wait {
				r.Errorf("the login took %v, want %v", time.Since(start), wait)
			}
		}

		login(1, "wrong", p11client.WrongPIN, 0)
		login(2, pin, "", 0)
		r.each((*fake).stop)
		login(1, "wrong", p11client.WrongPIN, wrongPINPause)
		login(1, pin, "", wrongPINPause)
		login(1, pin, "", 0)
		r.wantCode(r.Check(r.Context(), proof), "")
		r.wantCode(r.Check(r.Context(), nil), p11client.WrongPIN)
	})
}

// TestRandomFaults has one node after the other fail in some way, while programs sign and search.
func TestRandomFaults(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	inRig(t, "", func(r *rig) {
		r.each(func(f *fake) { f.lists(10, true, key("k", "ca")) })
		ctx, stop := context.WithCancel(r.Context())
		var wg sync.WaitGroup
		for i := range 4 {
			wg.Go(func() {
				for retry.Sleep(ctx, time.Duration(200+i)*ms) == nil {
					r.sign(unknownSilence + 10*ms)
					start := time.Now()
					r.wantLabels("ca")
					if time.Since(start) > 2*unknownSilence {
						r.Errorf("a search took %v", time.Since(start))
					}
				}
			})
		}

		for range 25 {
			f := r.fakes[random.IntN(3)]
			lasts := time.Duration(random.IntN(8000)) * ms
			switch random.IntN(3) {
			case 0:
				f.stop()
				time.Sleep(lasts)
				f.start()
			case 1:
				f.freeze()
				time.Sleep(lasts)
				f.thaw()
			case 2:
				f.fail("", []p11client.Code{p11client.Busy, p11client.SlotClosed, p11client.NotMember, p11client.NoKey}[random.IntN(4)])
				time.Sleep(lasts)
				f.fail("", "")
			}
		}

		stop()
		wg.Wait()
		time.Sleep(RetryTimeout)
		r.mu.Lock()
		defer r.mu.Unlock()

		for _, n := range r.nodes {
			if n.pending != 0 || len(n.inFlight) != 0 || n.isDown() {
				r.Errorf("%s has %d requests and %d permits, and is down since %v", n.name, n.pending, len(n.inFlight), n.downSince)
			}
		}
	})
}
