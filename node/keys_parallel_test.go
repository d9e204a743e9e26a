package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

func TestRemovalOnAllNodesAtOnce(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 3)
	labels := []string{"a", "b", "c"}
	for i, fp := range r.make(labels...) {
		var wg sync.WaitGroup
		errs := make([]error, len(r.members))
		for n, m := range r.members {
			wg.Go(func() { errs[n] = m.Keys.RemoveHere(t.Context(), console, "zones", fp, labels[i]) })
		}
		wg.Wait()
		keeper := slices.IndexFunc(errs, func(err error) bool { return acts.IsRefusal(err) || errors.Is(err, model.Conflict) })
		if keeper < 0 || !slices.Contains(errs, nil) {
			t.Fatalf("key %s: %v, want a removal and a refusal", labels[i], errs)
		}
		if o, err := r.members[keeper].Sync.Here(t.Context(), "zones"); err != nil || len(keysNamed(o, labels[i])) != 1 {
			t.Errorf("key %s is gone from the node that has refused: %v", labels[i], err)
		}
	}
}

// Each node asks again while another has the claim, so one of them asks just after that has ended.
func TestNamingOnAllNodesAtOnce(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	newSlot(t, members, "web", model.Generated)
	ctx := t.Context()

	// A way prepares another key on each node, and returns the action that gives it the names.
	ways := map[string]func(*Member, issuing.NewKey) func() error{
		"create": func(m *Member, n issuing.NewKey) func() error {
			return func() error { _, err := m.Issuing.Create(ctx, console, "web", n); return err }
		},
		"import": func(m *Member, n issuing.NewKey) func() error {
			key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
			u := issuing.UploadedKey{NewKey: n, Public: must(x509.MarshalPKIXPublicKey(key.Public()))}
			u.Carried = must(hsm.Carry(must(m.Issuing.Receiver(ctx, "web")), must(x509.MarshalPKCS8PrivateKey(key)), u.Public))
			return func() error { _, err := m.Issuing.Upload(ctx, console, "web", u); return err }
		},
		"rename": func(m *Member, n issuing.NewKey) func() error {
			made := must(m.Issuing.Create(ctx, console, "web", issuing.NewKey{Label: rand.Text()}))
			return func() error {
				return m.Keys.Rename(ctx, console, "web", made.Fingerprint, inventory.NewNames{Label: n.Label, ID: n.ID})
			}
		},
	}

	for round, names := range []string{"create create create", "import import import", "rename rename rename", "create import rename"} {
		for _, same := range []string{"label", "ID"} {
			var actions []func() error
			for n, way := range strings.Fields(names) {
				key := issuing.NewKey{Label: fmt.Sprint("key", round), ID: fmt.Sprintf("aa%02x%02x", round, n)}
				if same == "ID" {
					key = issuing.NewKey{Label: fmt.Sprint("key", round, "-", n), ID: fmt.Sprintf("bb%02x", round)}
				}
				actions = append(actions, ways[way](members[n], key))
			}

			var wg sync.WaitGroup
			errs := make([]error, len(actions))
			for n, action := range actions {
				wg.Go(func() {
					await.Within(time.Minute, func() bool { errs[n] = action(); return !errors.Is(errs[n], model.Changed) })
				})
			}

			wg.Wait()
			if others := slices.DeleteFunc(errs, acts.IsRefusal); len(others) != 1 || others[0] != nil {
				t.Errorf("%s with the same %s: %v besides the refusals, want one success", names, same, others)
			}
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
