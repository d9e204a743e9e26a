package signing

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"go.etcd.io/bbolt"
)

// Records and counts wait on the node's disk until the audit log has them. They have their own outbox, so that they neither take the room
// of other entries nor lose theirs. Nothing in it is ever given up.

// The keys of the store's bucket of uses.
var (
	outboxKey    = []byte("outbox")    // a bucket: sequence number -> commands.UseItem
	countsKey    = []byte("counts")    // storedCounts
	allowanceKey = []byte("allowance") // allowance
	probeKey     = []byte("probe")     // a bucket: see probeRoom
)

// putJSON stores v under a key.
func putJSON[T any](b *bbolt.Bucket, key []byte, v T) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return b.Put(key, data)
}

// getJSON reads what putJSON has stored. It returns the zero value if there is nothing.
func getJSON[T any](b *bbolt.Bucket, key []byte) (v T, err error) {
	if data := b.Get(key); data != nil {
		err = json.Unmarshal(data, &v)
	}
	return v, err
}

// load is getJSON on the bucket of uses, in its own transaction.
func load[T any](s *Signing, key []byte) (v T, err error) {
	err = s.h.Store.ViewUses(func(b *bbolt.Bucket) error {
		v, err = getJSON[T](b, key)
		return err
	})
	return v, err
}

// enqueue appends items to the outbox. It refuses one that the cluster would refuse, because that would block all later ones.
func (s *Signing) enqueue(uses *bbolt.Bucket, items []commands.UseItem) error {
	outbox, err := uses.CreateBucketIfNotExists(outboxKey)
	if err != nil {
		return err
	}

	for _, item := range items {
		item.ID = model.NewID()
		if err := commands.Validate(&commands.ReportUses{Items: []commands.UseItem{item}}, s.h.Self().Actor); err != nil {
			return err
		}

		seq, err := outbox.NextSequence()
		if err != nil {
			return err
		}
		if err := putJSON(outbox, binary.BigEndian.AppendUint64(nil, seq), item); err != nil {
			return err
		}
	}

	return nil
}

// waiting returns the length of the outbox.
func waiting(uses *bbolt.Bucket) int {
	outbox := uses.Bucket(outboxKey)
	if outbox == nil {
		return 0
	}

	oldest, _ := outbox.Cursor().First()
	if oldest == nil {
		return 0
	}
	return int(outbox.Sequence() - binary.BigEndian.Uint64(oldest) + 1)
}

// Undelivered returns how many records and counts wait on this node for the audit log.
func (s *Signing) Undelivered() (n int) {
	s.h.Store.ViewUses(func(b *bbolt.Bucket) error { // fails only when the node has stopped
		n = waiting(b)
		return nil
	})
	return n
}

// oldest returns the first items of the outbox, at most as many as one command takes, and their keys.
func (s *Signing) oldest() (items []commands.UseItem, keys [][]byte, err error) {
	err = s.h.Store.ViewUses(func(uses *bbolt.Bucket) error {
		outbox := uses.Bucket(outboxKey)
		if outbox == nil {
			return nil
		}

		c := outbox.Cursor()
		for key, data := c.First(); key != nil && len(items) < model.MaxUseItems; key, data = c.Next() {
			var item commands.UseItem
			if err := json.Unmarshal(data, &item); err != nil {
				return fmt.Errorf("reading the stored uses of keys: %w", err)
			}
			items = append(items, item)
			keys = append(keys, slices.Clone(key))
		}
		return nil
	})

	return items, keys, err
}

// dequeue removes items that the audit log has.
func (s *Signing) dequeue(keys [][]byte) error {
	return s.h.Store.UpdateUses(func(uses *bbolt.Bucket) error {
		for _, key := range keys {
			if err := uses.Bucket(outboxKey).Delete(key); err != nil {
				return err
			}
		}
		return nil
	})
}

// deliver sends the outbox to the audit log, if there is a majority.
func (s *Signing) deliver(ctx context.Context) {
	if !s.h.Cluster.Status().Quorum {
		return
	}

	more := true
	var err error
	for more && err == nil {
		more, err = s.deliverNext(ctx)
	}

	s.h.Overdue.Tried(acts.DueAudit, "uses", err)
	if err != nil {
		s.h.Log.Debug("uses of keys wait for the cluster", "error", err)
	}
}

// deliverNext sends the first items, or drops those that the cluster took before a crash. Calls may overlap, because the cluster accepts
// only the command that continues from its last item. Items that have arrived meanwhile do not count as more, so that they can gather.
func (s *Signing) deliverNext(ctx context.Context) (more bool, err error) {
	last := s.h.State().Delivered[s.h.Name()] // before the items are read, so that it is among them unless it was dropped
	items, keys, err := s.oldest()
	if err != nil || len(items) == 0 {
		return false, err
	}

	if i := slices.IndexFunc(items, func(item commands.UseItem) bool { return item.ID == last }); i >= 0 {
		return true, s.dequeue(keys[:i+1])
	}

	if err := s.h.Apply(ctx, &commands.ReportUses{After: last, Items: items}, s.h.Self()); err != nil {
		return false, err
	}
	return len(items) == model.MaxUseItems, s.dequeue(keys)
}
