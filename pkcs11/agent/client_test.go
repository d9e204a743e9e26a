package agent

import (
	"bytes"
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func enrolled(t *testing.T) (*fake, Config) {
	f := newFake(t)
	config := f.config(t)
	_, err := f.enroll(Enrollment{Dir: config.Dir, PIN: "the right PIN"})
	must(t, err)
	return f, config
}

func stored(t *testing.T, config Config) enrollment {
	t.Helper()
	e, err := store(config.Dir).enrollment()
	must(t, err)
	return e
}

// briefly runs a client from what is stored, and checks that the cluster accepts it at the end.
func briefly(t *testing.T, config Config, d time.Duration) {
	t.Helper()
	c := newClient(config, stored(t, config))
	defer c.slot.Close()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	c.renewLoop(ctx)
	_, err := c.slot.Objects(t.Context())
	must(t, err)
}

func TestRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		f, config := enrolled(t)
		first := stored(t, config).Certificate.Leaf
		time.Sleep(28 * day)
		briefly(t, config, time.Second)
		if !stored(t, config).Certificate.Leaf.Equal(first) {
			t.Fatal("it was renewed too early")
		}

		time.Sleep(2 * day)
		blocked := store(config.Dir).path(enrollmentFile + ".new")
		must(t, os.MkdirAll(blocked+"/full", 0o700))
		briefly(t, config, time.Second)
		if len(f.certificates) != 1 {
			t.Fatal("a key that is not stored was registered")
		}
		must(t, os.RemoveAll(blocked))

		f.set(func() { f.loseReply = true })
		briefly(t, config, time.Second)
		next := stored(t, config).Next
		if next == nil || !bytes.Equal(f.certificates[1], next.Leaf.Raw) {
			t.Fatal("the next key is lost")
		}
		briefly(t, config, time.Second)
		e := stored(t, config)
		if !e.Certificate.Leaf.Equal(next.Leaf) || !e.Previous.Leaf.Equal(first) || e.Next != nil ||
			bytes.Equal(next.Leaf.RawSubjectPublicKeyInfo, first.RawSubjectPublicKeyInfo) {
			t.Fatal("the renewal was not finished with a new key")
		}

		f.set(func() { f.certificates = [][]byte{first.Raw} }) // restored from an earlier backup
		briefly(t, config, time.Second)
		if e := stored(t, config); len(f.certificates) != 2 || !bytes.Equal(f.certificates[1], e.Certificate.Leaf.Raw) || !e.Previous.Leaf.Equal(first) {
			t.Error("a restored cluster has not got a new certificate")
		}
		synctest.Wait()
	})
}

func TestLearnsOfNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, config := enrolled(t)
		c := newClient(config, stored(t, config))
		defer c.slot.Close()

		for _, step := range []struct {
			name    string
			index   uint64
			current bool
			wait    time.Duration
			learns  bool
		}{
			{"later", 101, true, 15 * time.Second, true},
			{"without a majority", 200, false, 15 * time.Second, false},
			{"behind", 99, true, 15 * time.Second, false},
			{"restored", 3, true, staleIndexWindow, true},
		} {
			f.set(func() {
				f.welcome.Index = step.index
				f.welcome.Current = step.current
				f.welcome.Nodes = []p11client.Node{{Name: "a", Address: step.name}, {Name: step.name, Address: "c:443", Keys: []string{step.name}}}
			})
			time.Sleep(step.wait)
			probed := c.slot.Probe(t.Context())
			if used, kept := probed[1].Name == step.name, stored(t, config).Nodes[0].Address == step.name; used != step.learns || kept != step.learns {
				t.Errorf("%s: used %v, stored %v", step.name, used, kept)
			}
			if probed[0].Address != "a:443" {
				t.Errorf("the address of the enrollment was given up for %s", probed[0].Address)
			}
		}
	})
}
