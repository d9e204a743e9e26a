package hsm_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

// changeEach gives each field of a zero value another value in turn.
func changeEach(v reflect.Value, path string, changed func(field string)) {
	defer v.SetZero()
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Now()))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			changeEach(v.Field(i), path+"."+v.Type().Field(i).Name, changed)
		}
		return
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}

	changed(path)
}

// A field that Equal ignores could change on a token without being reported.
func TestEqualComparesEachField(t *testing.T) {
	var key hsm.Key
	changeEach(reflect.ValueOf(&key).Elem(), "Key", func(field string) {
		if key.Equal(new(hsm.Key)) || !key.Equal(new(key)) {
			t.Errorf("%s is not compared", field)
		}
	})
	var c hsm.Certificate
	changeEach(reflect.ValueOf(&c).Elem(), "Certificate", func(field string) {
		if c.Equal(hsm.Certificate{}) || !c.Equal(c) {
			t.Errorf("%s is not compared", field)
		}
	})
}
