package model

import (
	"cmp"
	"encoding/json"
	"strings"
)

// A List is an immutable list that can be compared with ==, and is an array in JSON. With it, records such as audit entries
// stay comparable, and can be shared between states. The zero List is empty.
type List[T string | ActKey | CertificateSummary] struct{ encoded string }

// ListOf returns a List of the items.
func ListOf[T string | ActKey | CertificateSummary](items ...T) List[T] {
	if len(items) == 0 {
		return List[T]{}
	}
	encoded, _ := json.Marshal(items) // strings always marshal, and so do times with a year of four digits
	return List[T]{string(encoded)}
}

// Items returns a copy of the items.
func (l List[T]) Items() (items []T) {
	switch texts, isText := any(&items).(*[]string); {
	case l.encoded == "":
	case isText && !strings.Contains(l.encoded, `\`): // a search reads the lists of all audit entries
		*texts = strings.Split(l.encoded[2:len(l.encoded)-2], `","`)
	default:
		_ = json.Unmarshal([]byte(l.encoded), &items) // ListOf wrote it
	}
	return items
}

// MarshalJSON implements json.Marshaler.
func (l List[T]) MarshalJSON() ([]byte, error) { return []byte(cmp.Or(l.encoded, "[]")), nil }

// UnmarshalJSON implements json.Unmarshaler. It refuses unknown fields, as the decoder of commands does.
func (l *List[T]) UnmarshalJSON(data []byte) error {
	var items []T
	if err := UnmarshalStrict(data, &items); err != nil {
		return err
	}
	*l = ListOf(items...)
	return nil
}

// DeleteFrom returns list without what is unwanted; nil when nothing is left, as in a decoded State.
func DeleteFrom[T any](list []T, unwanted func(T) bool) (rest []T, found bool) {
	for _, v := range list {
		if unwanted(v) {
			found = true
		} else {
			rest = append(rest, v)
		}
	}
	return rest, found
}

// OrNil returns nil for an empty map, as in a snapshot.
func OrNil[V any](m map[string]V) map[string]V {
	if len(m) == 0 {
		return nil
	}
	return m
}
