package signing

import (
	"bytes"
	"cmp"
	"crypto"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"go.etcd.io/bbolt"
)

// A client with a record gets a result only after this node has stored that use on its disk.

// An operation describes a use of a key, for its count or its record.
type operation struct {
	tally  tallyKey // without the client
	scheme p11client.Scheme
	then   p11client.Scheme // with which an unwrapped key is used

	// The audit log gets their digests, against which its readers could test guesses. So leave out plaintexts, MACs and their messages, and
	// shared secrets.
	input, result []byte
}

// record returns the record of the operation.
func (o operation) record(c model.Client, key model.Held, now time.Time) *model.KeyUse {
	u := &model.KeyUse{Time: stamp(now), Client: c.Name, Slot: c.Slot, Key: key.Fingerprint, Label: auditLabel(key.Label),
		Operation: cmp.Or(o.tally.operation, model.Signatures), Mechanism: string(o.scheme)}
	if c.InPeriod() {
		u.Reason = c.Switched.Reason
	}
	if o.tally.decrypted {
		u.Operation = model.Decryptions
	}
	if o.then != "" {
		u.Mechanism += " for " + string(o.then)
	}

	if u.Operation == model.Signatures {
		u.Digest = hex.EncodeToString(signedDigest(o.scheme, o.input, o.result))
	}
	if u.Digest == "" && len(o.input) > 0 {
		u.Input = acts.DigestHex(o.input)
	}
	if len(o.result) > 0 {
		u.Result = acts.DigestHex(o.result)
	}
	return u
}

// signedDigest returns the digest in the data of a signature, which people can compare with that of a file. It is nil for other data.
func signedDigest(scheme p11client.Scheme, data, signature []byte) []byte {
	for _, hash := range []crypto.Hash{crypto.SHA1, crypto.SHA224, crypto.SHA256, crypto.SHA384, crypto.SHA512} {
		if len(data) < hash.Size() {
			break
		}

		digest := data[len(data)-hash.Size():]
		switch scheme {
		case p11client.ECDSA, p11client.RSAPSS:
			if len(data) == len(digest) {
				return digest
			}
		case p11client.RSAPKCS1:
			if bytes.Equal(data, hsm.DigestInfo(hash, digest)) {
				return digest
			}
		}
	}

	// ECDSA ignores leading zeros, and all beyond the size of the curve. So a client could pad a digest to keep it out of the record.
	if scheme == p11client.ECDSA {
		return data[:min(len(data), len(signature)/2, crypto.SHA512.Size())]
	}
	return nil
}

// maxWaiting is the length of the outbox at which a node stops recording: ten days at its limit, in about 25 MB.
const maxWaiting = 10 * model.MaxNodeRecords

var errOutboxFull = fmt.Errorf("%d records wait for a majority of the nodes already", maxWaiting)

// An allowance counts the records of one day in UTC. It is stored with each record.
type allowance struct {
	Until   time.Time      `json:"until"` // the end of the day
	Last    time.Time      `json:"last"`  // of the last record
	All     int            `json:"all"`
	Clients map[string]int `json:"clients"`

	Reached map[string]time.Time `json:"reached,omitempty"` // when a client has reached its limit
}

// on returns a if now is in its day, and otherwise an unused allowance.
func (a allowance) on(now time.Time) allowance {
	const day = 24 * time.Hour
	if until := now.UTC().Truncate(day).Add(day); !until.Equal(a.Until) {
		return allowance{Until: until}
	}
	return a
}

// plus returns the allowance after one more record, and the limits that this reaches.
func (a allowance) plus(client string, now time.Time) (next allowance, reached []commands.UseItem) {
	next = allowance{Until: a.Until, Last: now, All: a.All + 1, Clients: map[string]int{}, Reached: map[string]time.Time{}}
	maps.Copy(next.Clients, a.Clients)
	maps.Copy(next.Reached, a.Reached)
	next.Clients[client]++

	if next.Clients[client] == model.MaxClientRecords {
		next.Reached[client] = now
		reached = append(reached, commands.UseItem{Limit: &model.UseLimit{Client: client, Until: a.Until}})
	}
	if next.All == model.MaxNodeRecords {
		reached = append(reached, commands.UseItem{Limit: &model.UseLimit{Until: a.Until}})
	}
	return next, reached
}

// exhausted says which limit keeps a client from further uses, or returns "".
func (a allowance) exhausted(client string) string {
	switch {
	case a.All >= model.MaxNodeRecords:
		return fmt.Sprintf("its clients have reached the limit of %d recorded uses a day, which starts again at %s", model.MaxNodeRecords, formatMinute(a.Until))
	case a.Clients[client] >= model.MaxClientRecords:
		return fmt.Sprintf("the client %s has reached the limit of %d recorded uses a day, which starts again at %s",
			client, model.MaxClientRecords, formatMinute(a.Until))
	}
	return ""
}

// A recorder holds what a node knows about its records. The allowance is only on the disk.
type recorder struct {
	added   chan struct{} // wakes the loop that delivers the outbox
	writing chan struct{} // has room for one: the request that writes the queue

	mu      sync.Mutex
	queue   []*queuedUse
	failure error // of the last write, until one succeeds
	since   time.Time
}

func (r *recorder) setFailure(err error, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure == nil {
		r.since = now
	}
	r.failure = err
}

func (r *recorder) lastFailure() (since time.Time, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.since, r.failure
}

// limitError refuses a client that has no records left today. Like a rate limit, it lets an agent ask other nodes.
func (s *Signing) limitError(a allowance, client string, now time.Time) error {
	why := a.exhausted(client)
	if why == "" {
		return nil
	}

	e := fail(http.StatusTooManyRequests, string(p11client.Throttled), "%s refuses, because %s", s.h.Name(), why)
	e.Retry = a.Until.Sub(now)
	return e
}

// storeError refuses a use whose record cannot be stored.
func (s *Signing) storeError(client string, err error) error {
	e := fail(http.StatusServiceUnavailable, string(p11client.Unavailable), "%s refuses, because it must record each use by the client %s, and cannot: %s",
		s.h.Name(), client, err)
	e.Retry = storeEvery
	return e
}

// mayRecord refuses a use before it reaches the HSM, if its record is known to be impossible. Otherwise a client could still learn, without
// a record, whether a ciphertext decrypts.
func (s *Signing) mayRecord(c model.Client) error {
	if !c.Record {
		return nil
	}

	_, failure := s.records.lastFailure()
	a, err := load[allowance](s, allowanceKey)
	if err := cmp.Or(failure, err); err != nil {
		return s.storeError(c.Name, err)
	}

	now := s.h.Now()
	return s.limitError(a.on(now), c.Name, now)
}

func checkRoom(uses *bbolt.Bucket) error {
	if waiting(uses) >= maxWaiting {
		return errOutboxFull
	}
	return nil
}

// retryRecords ends a failure once the outbox and the disk have room.
func (s *Signing) retryRecords() {
	if _, failure := s.records.lastFailure(); failure != nil {
		s.records.setFailure(s.probeRoom(), time.Now())
	}
}

// probeSize is more than the pages that one record changes.
const probeSize = 32 << 10

// probeRoom writes more than a record, and deletes it. An empty transaction would succeed on a full disk, because it reuses free pages.
func (s *Signing) probeRoom() error {
	err := s.h.Store.UpdateUses(func(uses *bbolt.Bucket) error {
		if err := checkRoom(uses); err != nil {
			return err
		}

		probe, err := uses.CreateBucketIfNotExists(probeKey)
		if err != nil {
			return err
		}
		return probe.Put(probeKey, make([]byte, probeSize))
	})
	if err != nil {
		return err
	}

	return s.h.Store.UpdateUses(func(uses *bbolt.Bucket) error { return uses.DeleteBucket(probeKey) })
}

// Unrecordable says why this node refuses clients with a record now, for its alerts.
func (s *Signing) Unrecordable() (list []acts.Overdue) {
	var recorded []string
	for name, c := range s.h.State().Clients {
		if c.Record {
			recorded = append(recorded, name)
		}
	}
	if len(recorded) == 0 {
		return nil
	}

	if since, err := s.records.lastFailure(); err != nil {
		return []acts.Overdue{{What: model.ActUse, Since: since.UTC(), Why: acts.Line(err.Error()), Cause: acts.CauseNode}}
	}

	a, _ := load[allowance](s, allowanceKey) // the next use reports an error
	a = a.on(s.h.Now())
	if why := a.exhausted(""); why != "" {
		return []acts.Overdue{{What: model.ActUseLimit, Since: a.Last.UTC(), Why: why, Cause: acts.CauseNode}}
	}

	slices.Sort(recorded)
	for _, name := range recorded {
		if why := a.exhausted(name); why != "" {
			list = append(list, acts.Overdue{What: model.ActUseLimit, Name: name, Since: a.Reached[name].UTC(), Why: why, Cause: acts.CauseNode})
		}
	}
	return list
}

// auditLabel returns the label of a key as the audit log takes it.
func auditLabel(label string) string { return text.Sanitize(cmp.Or(label, "without a label"), 200) }
