package store

import (
	"encoding/json"
	"fmt"

	"go.etcd.io/bbolt"
)

// Rewrite changes every record of a bucket, in one durable step.
func Rewrite[T any](s *Store, bucket []byte, change func(*T)) error {
	return s.Update(bucket, func(records *bbolt.Bucket) error {
		changed := map[string][]byte{} // a bucket must not change during ForEach
		err := records.ForEach(func(key, value []byte) (err error) {
			var v T
			if err := json.Unmarshal(value, &v); err != nil {
				return fmt.Errorf("record %q: %w", key, err)
			}

			change(&v)
			changed[string(key)], err = json.Marshal(v)
			return err
		})
		if err != nil {
			return err
		}

		for key, value := range changed {
			if err := records.Put([]byte(key), value); err != nil {
				return err
			}
		}
		return nil
	})
}
