package boltfile

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sample creates a database with branches, long values, nested and inline buckets, and free pages. It returns its used part.
func sample(t *testing.T, path string) (content []byte, records int) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
	must(t, err)
	var used int64
	for i := range 300 {
		must(t, db.Update(func(tx *bbolt.Tx) error {
			large, _ := tx.CreateBucketIfNotExists([]byte("large"))
			nested, _ := large.CreateBucketIfNotExists(fmt.Appendf(nil, "nested %d", i%3))
			small, _ := tx.CreateBucketIfNotExists([]byte("small"))
			key := fmt.Appendf(nil, "%04d", i)
			return errors.Join(large.Put(key, bytes.Repeat(key, 1+i%100*i%7*200)), large.Delete(fmt.Appendf(nil, "%04d", i/2)),
				nested.Put(key, key), small.Put([]byte("one"), key))
		}))
	}

	must(t, db.View(func(tx *bbolt.Tx) error { used = tx.Size(); return nil }))
	if err := Walk(path, nil); !errors.Is(err, ErrInUse) {
		t.Errorf("while it is open: %v", err)
	}

	must(t, db.Close())
	content, err = os.ReadFile(path)
	must(t, err)
	return content[:used], 150 + 300 + 1
}

func count(path string) (n int, err error) {
	err = Walk(path, func(string, []byte, []byte) error { n++; return nil })
	return n, err
}

func TestLostPages(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	good, records := sample(t, path)
	if n, err := count(path); n != records || err != nil {
		t.Fatalf("a sound file has %d of %d records: %v", n, records, err)
	}

	size := os.Getpagesize()
	for at := 0; at < len(good); at += size {
		must(t, os.WriteFile(path, good[:at], 0o600))
		if _, err := count(path); err == nil {
			t.Errorf("cut at page %d, it counts as sound", at/size)
		}
		must(t, os.WriteFile(path, slices.Concat(good[:at], make([]byte, size), good[at+size:]), 0o600))
		n, err := count(path)
		if header := at < 2*size; header != errors.Is(err, ErrHeader) || (err == nil && n != records) {
			t.Errorf("with zeros in page %d, it has %d of %d records: %v", at/size, n, records, err)
		}
	}
}

// No content crashes Walk, and none that it accepts crashes bbolt.
func TestAcceptedFilesOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	good, _ := sample(t, path)
	r := rand.New(rand.NewPCG(1, 2))
	size := os.Getpagesize()

	accepted := 0
	const rounds = 400
	for range rounds {
		b := bytes.Clone(good)
		b[r.IntN(len(b)/size)*size+r.IntN(80)] = byte(r.IntN(256)) // where the structure is
		must(t, os.WriteFile(path, b, 0o600))
		if _, err := count(path); err != nil {
			continue
		}

		accepted++
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
		must(t, err)
		must(t, db.Update(func(tx *bbolt.Tx) error {
			return tx.ForEach(func(_ []byte, b *bbolt.Bucket) error {
				return errors.Join(b.ForEach(func(_, _ []byte) error { return nil }), b.Put([]byte("0200"), nil))
			})
		}))
		must(t, db.Close())
	}

	if accepted == 0 || accepted == rounds {
		t.Errorf("%d of %d files were accepted", accepted, rounds)
	}
}
