package main

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
)

// check is the closing check: all nodes have the same state, the trail has what was confirmed, the tokens have what was made.
func (s *soak) check(t *testing.T) {
	t.Helper()
	s.settled(t)
	s.checkTrail(t)
	s.checkTokens(t)
	for i := range demoNodes {
		s.must(t, i, "", "slots", "check-code", "own") // the stored code is the token's
	}
	if t.Failed() {
		t.FailNow()
	}
}

// settled waits until every node knows of every key on every node, and all have the same state.
func (s *soak) settled(t *testing.T) {
	t.Helper()
	var missing string
	defer func() {
		if t.Failed() {
			t.Logf("missing: %s\nthe packages:\n%s\n%s", missing, s.must(t, 2, "", "sync", "list"), s.must(t, 2, "", "keys", "list", "--gaps"))
		}
	}()
	s.settle(t, "every key is on every node", func() bool {
		there := map[string]bool{}
		for _, k := range asJSON[[]coverage.KeyCoverage](t, s.testDemo, 2, "keys", "list") {
			there[k.Key.Label] = true
			for _, p := range k.Nodes {
				there[k.Key.Label] = there[k.Key.Label] && p == coverage.Present
			}
		}
		missing = ""
		for id := range s.made {
			if !there[id] {
				missing = id
				return false
			}
		}
		_, waits := s.imports(t, 2)
		return !waits
	})
	missing = "nothing"
	s.settle(t, "all slots are open", func() bool {
		for _, states := range s.states(t) {
			if states != "active active active" {
				return false
			}
		}
		return true
	})
	for i := range demoNodes {
		var a node.Agreement
		s.settle(t, "all nodes are compared", func() bool {
			out, err := s.keyferry(i, "", "cluster", "compare", "-o", "json")
			if err != nil && strings.Contains(err.Error(), "data of the nodes differs") {
				t.Fatalf("%v\n%s", err, out)
			}
			return err == nil && json.Unmarshal([]byte(out), &a) == nil && !slices.ContainsFunc(a.Nodes, func(o node.StateOf) bool { return o.Error != "" })
		})
	}
}

// checkTrail verifies the audit trail as an auditor does, and looks for what people were told. How an act on an HSM ended may
// come a moment later.
func (s *soak) checkTrail(t *testing.T) {
	t.Helper()
	var found map[changed]int
	s.settle(t, "all that was confirmed is in the trail", func() bool {
		found = s.trail(t)
		for what, told := range s.acts {
			if found[what] < told.done {
				t.Logf("not in the trail yet: %s of %s, %d of %d", what.act, what.object, found[what], told.done)
				return false
			}
		}
		return true
	})
	for what, told := range s.acts {
		if n := found[what]; n > told.done+told.unsure {
			t.Errorf("the trail says %d times that %s of %s was done, and people were told so %d times, and %d times nothing sure", n, what.act,
				what.object, told.done, told.unsure)
		}
	}
}

// trail counts what was done, by an export that is verified.
func (s *soak) trail(t *testing.T) map[changed]int {
	t.Helper()
	file := filepath.Join(t.TempDir(), "trail.jsonl")
	s.must(t, 1, "", "audit", "export", "--file", file)
	s.must(t, 1, "", "audit", "verify", "--owner", filepath.Join(s.dir, "node2", "data", "owner.pem"), file)
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	found := map[changed]int{}
	for line := range bytes.Lines(b) {
		var l struct{ Entry model.Entry }
		if json.Unmarshal(line, &l) == nil && l.Entry.Result == model.Done {
			found[changed{l.Entry.Act, l.Entry.Object}]++
		}
	}
	return found
}

// checkTokens looks at the tokens themselves: each key is there once and whole, and signs for the public key that it was made
// with.
func (s *soak) checkTokens(t *testing.T) {
	t.Helper()
	var tokens [demoNodes]*hsm.Token
	keys := map[string][demoNodes][]hsm.Key{}
	for i, n := range s.Nodes {
		m := hsm.Start(hsm.Config{Name: "check", Path: n.Module, Env: n.Env})
		defer m.Close()
		info, err := m.Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		tokens[i] = m.Token(info.Tokens[slices.IndexFunc(info.Tokens, func(i hsm.TokenInfo) bool { return i.Label == s.Slots[0].Label })].Serial)
		if err := tokens[i].Login(t.Context(), []byte(s.Slots[0].PIN), false); err != nil {
			t.Fatal(err)
		}
		o, err := tokens[i].Objects(t.Context(), 0, true)
		if err != nil {
			t.Fatal(err)
		}
		if swept, err := tokens[i].Sweep(t.Context(), nil, 10*time.Millisecond); err != nil || o.Loose+swept != 0 {
			t.Errorf("%s: %d half-made objects, %v", n.Name, o.Loose+swept, err)
		}
		for _, k := range o.Keys {
			on := keys[string(k.ID)]
			on[i] = append(on[i], k)
			keys[string(k.ID)] = on
		}
	}
	for id, from := range s.made {
		for i, n := range s.Nodes {
			if found := keys[id][i]; len(found) != 1 || !found[0].PublicObject {
				t.Errorf("%s has %s %d times: %+v", n.Name, id, len(found), found)
			} else if err := signsFor(t, tokens[i], found[0], keys[id][from]); err != nil {
				t.Errorf("%s, %s: %v", n.Name, id, err)
			}
		}
		delete(keys, id)
	}
	for id, on := range keys {
		if strings.HasPrefix(id, "soak-") {
			t.Errorf("%s was not made, and is there: %v", id, on)
		}
	}
}

func signsFor(t *testing.T, token *hsm.Token, key hsm.Key, made []hsm.Key) error {
	if len(made) != 1 || !bytes.Equal(made[0].Public, key.Public) {
		return fmt.Errorf("it is another key than was made")
	}
	signer, err := token.Signer(key)
	if err != nil {
		return err
	}
	digest := sha256.Sum256(key.ID)
	signature, err := signer.Sign(rand.Reader, digest[:], crypto.SHA256)
	if err == nil && !ecdsa.VerifyASN1(signer.Public().(*ecdsa.PublicKey), digest[:], signature) {
		err = fmt.Errorf("the signature is wrong")
	}
	return err
}
