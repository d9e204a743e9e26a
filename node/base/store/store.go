// Package store holds a node's local, unreplicated data: its identity, the sealed codes of its tokens, the import journal, its jobs.
package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// A Store is the database of one node.
type Store struct {
	db    *bbolt.DB
	write func(place string, write func() error) error // see Open
}

// The buckets of a store.
var (
	Identity     = []byte("identity")      // one record
	Seats        = []byte("seats")         // slot label -> seatRecord
	Journal      = []byte("journal")       // package id -> bucket of one import
	Staged       = []byte("staged")        // SHA-256 of a package file -> Staged
	Receipts     = []byte("receipts")      // package id -> own receipt; package id/node -> uploaded receipt
	Outbox       = []byte("outbox")        // acts done without a quorum, to be replicated later
	Jobs         = []byte("jobs")          // job id -> Job, once it has ended
	Modules      = []byte("modules")       // module name -> self-test
	Syslog       = []byte("syslog")        // seq -> audit entry that the syslog sink has not confirmed
	Trail        = []byte("trail")         // this node's last signature under the audit trail
	Apps         = []byte("apps")          // application -> appRecord
	SyslogCursor = []byte("syslog-cursor") // how far the audit log was read for syslog
	Followed     = []byte("followed")      // slot/key -> followed
	Changes      = []byte("changes")       // slot label -> what the node writes to follow other nodes
	Start        = []byte("start")         // the one-time code of the first start
	Marks        = []byte("marks")         // slot label -> mark
	Backups      = []byte("backups")       // how the last backups went
	BackupFiles  = []byte("backup-files")  // target/file -> what a stored backup contains
	Drills       = []byte("drills")        // id of a drill -> its signed result
	Registered   = []byte("registered")    // module name -> registration
	Certificates = []byte("certificates")  // slot/key -> records of its certificates, while the cluster cannot keep them
	HSMs         = []byte("hsms")          // other node -> its reported HSMs
	Notices      = []byte("notices")       // what the node has reported without the cluster
	Domains      = []byte("domains")       // the genuine backup keys, and the key domains of each token
	Clients      = []byte("clients")       // hash of a PIN -> the sealed credential of a client on the nodes
	Exported     = []byte("exported")      // cluster, key and recipient -> the record of an export
	GivenUp      = []byte("given-up")      // hash of the last audit entry -> a state that the node has given up
)

// Single is the key of a bucket with one record.
const Single = "single"

var ErrAbsent = errors.New("not found")

// Open opens the store in dir. write, if not nil, wraps each write.
func Open(dir string, write func(place string, write func() error) error) (*Store, error) {
	if write == nil {
		write = func(_ string, write func() error) error { return write() }
	}

	path := filepath.Join(dir, "node.db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{Timeout: 5 * time.Second})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("%s is in use: is another keyferry running on this data directory?", path)
	}
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}

	err = db.Update(func(tx *bbolt.Tx) error {
		for _, b := range [][]byte{Identity, Seats, Journal, Staged, Receipts, Outbox, Jobs, Modules, Apps, Trail, Syslog,
			SyslogCursor, Followed, Changes, Start, Marks, Backups, BackupFiles, Drills, Registered, HSMs, Certificates, Notices, Domains, addresses,
			uses, periods, Clients, Exported, GivenUp} {
			if _, err := tx.CreateBucketIfNotExists(b); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		db.Close()
		return nil, fmt.Errorf("preparing %s: %w", path, err)
	}
	return &Store{db, write}, nil
}

// View reads in one transaction.
func (s *Store) View(read func(tx *bbolt.Tx) error) error { return s.db.View(read) }

// NoSync lets writes return before they are on the disk, for tests in which the machine loses no power.
func (s *Store) NoSync() { s.db.NoSync = true }

func (s *Store) Close() error { return s.db.Close() }

// Update changes a bucket in one durable step.
func (s *Store) Update(bucket []byte, change func(*bbolt.Bucket) error) error {
	return s.write("store: "+string(bucket), func() error {
		return s.db.Update(func(tx *bbolt.Tx) error { return change(tx.Bucket(bucket)) })
	})
}

// Put writes one record, durably.
func (s *Store) Put(bucket []byte, key string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return s.Update(bucket, func(records *bbolt.Bucket) error { return records.Put([]byte(key), b) })
}

// Get reads one record. It returns ErrAbsent if there is none.
func Get[T any](s *Store, bucket []byte, key string) (T, error) {
	var v T
	err := s.db.View(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucket).Get([]byte(key))
		if b == nil {
			return ErrAbsent
		}
		return json.Unmarshal(b, &v)
	})
	return v, err
}

// All reads every record of a bucket, in the order of their keys.
func All[T any](s *Store, bucket []byte) ([]T, error) {
	var list []T
	err := s.db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucket).ForEach(func(k, b []byte) error {
			if b == nil { // a bucket
				return nil
			}
			var v T
			if err := json.Unmarshal(b, &v); err != nil {
				return fmt.Errorf("record %q: %w", k, err)
			}
			list = append(list, v)
			return nil
		})
	})

	return list, err
}

func (s *Store) Drop(bucket []byte, key string) error {
	return s.Update(bucket, func(records *bbolt.Bucket) error { return records.Delete([]byte(key)) })
}

// Clear drops all records of a bucket, and the buckets in it.
func (s *Store) Clear(bucket []byte) error {
	return s.Update(bucket, func(b *bbolt.Bucket) error {
		tx := b.Tx()
		if err := tx.DeleteBucket(bucket); err != nil {
			return err
		}
		_, err := tx.CreateBucket(bucket)
		return err
	})
}

// Keep drops the first records of a bucket, by their keys, until there are no more than most.
func (s *Store) Keep(bucket []byte, most int) error {
	return s.Update(bucket, func(b *bbolt.Bucket) error {
		for n := b.Stats().KeyN - most; n > 0; n-- {
			first, _ := b.Cursor().First()
			if err := b.Delete(first); err != nil {
				return err
			}
		}
		return nil
	})
}
