package failover

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func (r *rig) generate(temporary bool) (ref string, err error) {
	objects, err := r.Generate(r.Context(), proof, p11client.Generate{Label: "new", Temporary: temporary})
	if err != nil {
		return "", err
	}
	return objects[0].Ref, nil
}

func (r *rig) rename(ref, label string) {
	r.Helper()
	_, err := r.Rename(r.Context(), proof, p11client.Rename{Class: p11client.PrivateKey, Ref: ref, Label: label})
	r.wantCode(err, "")
}

// onGenerate runs do in the node's first request to generate a key, after the key exists.
func (f *fake) onGenerate(do func()) {
	once := sync.OnceFunc(do)
	f.set(func() {
		f.during = func(op string) {
			if op == "generate" {
				once()
			}
		}
	})
}

func TestChanges(t *testing.T) {
	inRig(t, "pass a frozen node, and one that did nothing", func(r *rig) {
		r.a.freeze()
		r.b.fail("generate", p11client.SlotClosed)
		ref, err := r.generate(false)
		r.wantCode(err, "")
		r.a.thaw()
		time.Sleep(time.Minute)
		if ref != "new on c" || r.a.count("generate") > 0 {
			r.Errorf("%s; the frozen node got %d requests", ref, r.a.count("generate"))
		}

		r.rename(ref, "named")
		if r.c.count("rename") != 1 {
			r.Error("the new key was renamed on another node")
		}
		r.c.stop()
		r.rename(ref, "again")
	})

	inRig(t, "a lost reply is asked for on the same node", func(r *rig) {
		r.a.onGenerate(func() { r.a.stop(); time.AfterFunc(5*time.Second, r.a.start) })
		_, err := r.generate(false)
		r.wantCode(err, "")
		if ids := r.a.requests; len(ids) != 2 || ids[0] != ids[1] || ids[0] == (p11client.RequestID{}) || r.total("generate") != 2 {
			r.Errorf("%d requests, of which the first node got %x", r.total("generate"), ids)
		}
	})

	for name, fault := range map[string]func(*fake){
		"killed":                  (*fake).stop,
		"frozen":                  (*fake).freeze,
		"restarted and closed":    func(f *fake) { f.stop(); f.start(); f.fail("generate", p11client.SlotClosed) },
		"restarted and forgetful": func(f *fake) { f.stop(); f.start(); f.fail("generate", p11client.Conflict) },
	} {
		inRig(t, "an unknown outcome: "+name, func(r *rig) {
			r.a.onGenerate(func() { fault(r.a) })
			start := time.Now()
			_, err := r.generate(false)
			r.wantCode(err, p11client.Incomplete)
			if r.total("generate") != r.a.count("generate") || time.Since(start) > 2*RetryTimeout {
				r.Errorf("after %v, other nodes have %d requests", time.Since(start), r.b.count("generate")+r.c.count("generate"))
			}
		})
	}

	for _, code := range []p11client.Code{p11client.Incomplete, p11client.Conflict, p11client.RightDenied} {
		inRig(t, string(code)+" is final", func(r *rig) {
			r.a.fail("generate", code)
			_, err := r.generate(false)
			r.wantCode(err, code)
			if r.total("generate") != 1 {
				r.Error("it was repeated")
			}
		})
	}

	inRig(t, "a slow change is awaited", func(r *rig) {
		r.a.onGenerate(func() { time.Sleep(90 * time.Second) })
		_, err := r.generate(false)
		r.wantCode(err, "")
		if r.total("generate") != 1 {
			r.Error("it was repeated")
		}
	})

	inRig(t, "a temporary key ends with its node", func(r *rig) {
		ref, err := r.generate(true)
		r.wantCode(err, "")
		r.a.stop()
		synctest.Wait()
		start := time.Now()
		r.wantCode(r.Destroy(r.Context(), proof, p11client.Destroy{Class: p11client.PrivateKey, Ref: ref, Temporary: true}), "")
		if time.Since(start) > quickTimeout {
			r.Errorf("that took %v", time.Since(start))
		}
	})

	inRig(t, "a temporary key", func(r *rig) {
		r.wantLabels("")
		r.a.fail("generate", p11client.Busy)
		ref, err := r.generate(true)
		r.wantCode(err, "")
		if by, _, _ := r.trySign(ref); by != "b" || len(r.Known().All) > 0 {
			r.Errorf("%q signs, and %v is known", by, r.Known())
		}

		r.restart()
		r.a.fail("sign", p11client.NoKey)
		r.a.fail("rename", p11client.NoKey)
		if by, _, err := r.trySign(ref); by != "b" {
			r.Errorf("after a restart %q signs: %v", by, err)
		}
		r.rename(ref, "named")
	})
}

func TestWrapping(t *testing.T) {
	for name, c := range map[string]struct {
		lacking string // each of these nodes lacks a wrapping key; the first key is used
		fault   func(*fake)
		used    bool
		want    string
	}{
		"a node lacks the key": {"a", nil, true, "new on b"},
		"each node lacks one":  {"abc", nil, false, "new on b"},
		"killed":               {"b", (*fake).stop, false, "new on c"},
		"frozen":               {"b", (*fake).freeze, false, "new on c"},
		"killed after a use":   {"b", (*fake).stop, true, ""},
	} {
		inRig(t, name, func(r *rig) {
			var keys []p11client.Object
			for _, node := range c.lacking {
				keys = append(keys, p11client.Object{Class: p11client.SecretKey, Ref: "not on " + string(node), Usage: p11client.UseWrapping,
					Details: p11client.Details{Type: p11client.AES}})
			}

			r.each(func(f *fake) { f.set(func() { f.listing.Objects = keys }) })
			made, err := r.createDataKey(r.Context(), proof, p11client.Generate{Temporary: true})
			r.wantCode(err, "")
			use := p11client.Secret{Key: made[0].Ref}
			if c.used {
				r.Secret(r.Context(), proof, use)
			}
			if c.fault != nil {
				c.fault(r.a)
			}
			if got, err := r.Wrap(r.Context(), proof, p11client.Wrap{Key: use.Key, Under: keys[0].Ref}); string(got) != c.want {
				r.Errorf("wrapped %q: %v", got, err)
			}

			_, err = r.Secret(r.Context(), proof, use)
			if !c.used {
				r.wantCode(err, p11client.NoKey) // a replaced key must never encrypt
			}

			r.Destroy(r.Context(), proof, p11client.Destroy{Ref: use.Key, Temporary: true})
			if next, err := r.createDataKey(r.Context(), proof, p11client.Generate{Temporary: true}); err != nil || next[0].Ref == "new on a" {
				r.Errorf("the next key is %v: %v", next, err)
			}
		})
	}
}
