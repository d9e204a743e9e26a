// Package cow has copy-on-write maps, such as those of the replicated state, and compares them without reading all of them.
package cow

import (
	"reflect"
	"unsafe"
)

// Same reports whether a and b are one map, and so have the same contents. Equal contents do not make it true.
func Same[K comparable, V any](a, b map[K]V) bool { return IDOf(a) == IDOf(b) }

// An ID identifies a map, and keeps its address from being used again.
type ID struct{ p unsafe.Pointer }

// IDOf returns the ID of m.
func IDOf[K comparable, V any](m map[K]V) ID { return ID{reflect.ValueOf(m).UnsafePointer()} }
