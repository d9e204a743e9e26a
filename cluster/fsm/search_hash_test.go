//go:build !race

package fsm_test

import (
	"reflect"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/keyferry/keyferry/cluster/model"
)

// A hasher tells worlds apart, except by when and by whom things were done. It uses reflection, so new fields of the State count
// automatically. It has no random seed, so a world has the same hash in each run.
type hasher struct {
	maps   map[unsafe.Pointer]uint64 // States are immutable, and share most of their maps
	fields map[reflect.Type][]int
}

// history are the fields that only say how a State came about.
var history = []string{"Index", "Audit", "AuditBase", "Approvals", "Invites", "Packages", "By"}

func newHasher() *hasher {
	return &hasher{map[unsafe.Pointer]uint64{}, map[reflect.Type][]int{}}
}

func (h *hasher) world(w *world) uint64 {
	if len(h.maps) > 10_000 {
		clear(h.maps)
	}
	var restored uint64
	for _, p := range w.s.Packages { // all are imported, but one from a backup still says what its key is for
		if p.Backup != nil && len(p.Backup.Uses) > 0 {
			restored |= hashText(p.Slot + p.Backup.Uses[prints[root]])
		}
	}
	return mix(h.value(reflect.ValueOf(w).Elem()), restored)
}

func mix(a, b uint64) uint64 {
	a = (a ^ b) * 0x9e3779b97f4a7c15
	return a ^ a>>32 + 1
}

// hashText is FNV-1a.
func hashText[T string | []byte](text T) uint64 {
	sum := uint64(0xcbf29ce484222325)
	for i := range len(text) {
		sum = (sum ^ uint64(text[i])) * 0x100000001b3
	}
	return sum
}

func (h *hasher) value(v reflect.Value) (sum uint64) {
	switch v.Kind() {
	case reflect.String:
		for text, more := v.String(), true; more; text = strings.TrimLeft(text, "0123456789") { // without the time in the ID of a slot
			var part string
			part, text, more = strings.Cut(text, "@")
			sum = mix(sum, hashText(part))
		}
	case reflect.Int, reflect.Int64:
		return uint64(v.Int())
	case reflect.Uint16, reflect.Uint32:
		return v.Uint()
	case reflect.Pointer:
		if !v.IsNil() {
			return mix(1, h.value(v.Elem()))
		}
	case reflect.Slice, reflect.Array:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return hashText(v.Bytes())
		}
		for i := range v.Len() {
			sum = mix(sum, h.value(v.Index(i)))
		}
	case reflect.Map:
		return h.entries(v)
	case reflect.Struct:
		if v.Type() != reflect.TypeFor[time.Time]() {
			for _, i := range h.fieldsOf(v.Type()) {
				sum = mix(sum, h.value(v.Field(i)))
			}
			return sum
		}
		fallthrough
	case reflect.Bool, reflect.Uint64: // times and versions count as set or not
		if !v.IsZero() {
			return 1
		}
	default:
		panic("the search cannot hash a " + v.Type().String())
	}

	return sum
}

func (h *hasher) entries(m reflect.Value) uint64 {
	sum, known := h.maps[m.UnsafePointer()]
	if !known {
		for i := m.MapRange(); i.Next(); {
			sum += mix(mix(0, h.value(i.Key())), h.value(i.Value()))
		}
		h.maps[m.UnsafePointer()] = sum
	}
	return sum
}

func (h *hasher) fieldsOf(t reflect.Type) []int {
	list, known := h.fields[t]
	if !known {
		for f := range t.Fields() {
			if !slices.Contains(history, f.Name) || t == reflect.TypeFor[model.Given]() { // who has chosen a password decides who approves
				list = append(list, f.Index[0])
			}
		}
		h.fields[t] = list
	}
	return list
}
