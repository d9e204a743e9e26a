package bench

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/miekg/pkcs11"
)

// BenchmarkTravel measures how long it takes from the moment when C_GenerateKeyPair returns to a program on node1 until a
// program on node3 has signed with that key, and the signature is valid. Neither knows of Keyferry. Nothing else happens
// at first; then both tokens sign all the time, too.
func BenchmarkTravel(b *testing.B) {
	const keys = 100 // made at most 0.7 s apart
	c := newCluster(b, 3)
	for _, m := range c.nodes {
		if err := m.Slots.Create(b.Context(), console, slots.NewSlot{Label: "travel", Mode: model.Manual, Code: []byte(code), Sync: model.Automatic}); err != nil {
			b.Fatal(err)
		}
	}
	c.reopen(b)
	maker, user := c.token(b, 0, "travel"), c.token(b, 2, "travel")
	c.settle(b, "travel", 0)
	for _, load := range []string{"at rest", "signing"} {
		b.Run(load, func(b *testing.B) {
			for range b.N {
				stop := func() {}
				if load == "signing" {
					stop = signing(b, c.token(b, 0, "travel"), c.token(b, 2, "travel"))
				}
				var took []time.Duration
				for i := range keys {
					time.Sleep(rand.N(700 * time.Millisecond))
					took = append(took, travel(b, maker, user, fmt.Appendf(nil, "%s %d", load, i)))
				}
				stop()
				slices.Sort(took)
				b.ReportMetric(0, "ns/op") // means nothing here
				b.ReportMetric(took[len(took)/2].Seconds()*1e3, "median-ms")
				b.ReportMetric(took[len(took)*99/100].Seconds()*1e3, "p99-ms")
				b.ReportMetric(took[len(took)-1].Seconds()*1e3, "max-ms")
			}
		})
	}
}

// travel makes a key with one program and signs with it by another, as soon as that can.
func travel(b *testing.B, maker, user *Token, id []byte) time.Duration {
	if _, err := maker.GenerateEC(id, string(id)); err != nil {
		b.Fatal(err)
	}
	made := time.Now()
	digest := sha256.Sum256(id)
	for {
		signature, err := user.Sign(id, digest[:])
		took := time.Since(made)
		switch {
		case err == nil:
			if !verifies(b, maker, id, digest[:], signature) {
				b.Fatalf("the signature of key %q is not valid", id)
			}
			return took
		case !errors.Is(err, ErrNoKey) && !errors.Is(err, pkcs11.Error(pkcs11.CKR_OBJECT_HANDLE_INVALID)): // SoftHSM finds a key that is still being written
			b.Fatalf("key %q: %v", id, err)
		case took > time.Minute:
			b.Fatalf("key %q does not arrive", id)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// verifies checks a signature with the public key from the token where the key was made.
func verifies(b *testing.B, maker *Token, id, digest, signature []byte) bool {
	point, err := maker.Point(id)
	if err != nil {
		b.Fatal(err)
	}
	public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), point)
	if err != nil || len(signature) != 64 {
		b.Fatalf("%d bytes of signature, %v", len(signature), err)
	}
	return ecdsa.Verify(public, digest, new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:]))
}

// signing signs on tokens all the time, until it is stopped. Each has a key of its own for that, which travels as well.
func signing(b *testing.B, tokens ...*Token) (stop func()) {
	done := make(chan struct{})
	var signers sync.WaitGroup
	for i, t := range tokens {
		id := fmt.Appendf(nil, "signs on token %d", i)
		if _, err := t.GenerateEC(id, string(id)); err != nil {
			b.Fatal(err)
		}
		signers.Go(func() {
			digest := sha256.Sum256(id)
			for {
				select {
				case <-done:
					return
				case <-time.After(time.Millisecond): // some hundred signatures a second
				}
				if _, err := t.Sign(id, digest[:]); err != nil {
					b.Errorf("signing meanwhile: %v", err)
					return
				}
			}
		})
	}
	return func() { close(done); signers.Wait() }
}
