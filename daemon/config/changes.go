package config

import (
	"reflect"
	"strings"
)

// Changes names the settings in which two files differ.
type Changes struct {
	Applied []string // a reload applies these
	Restart []string // these keep their values until the daemon restarts
}

// Reloaded returns the configuration of a daemon that runs with c and reloads next. Settings with the tag reload:"true" come from next.
func (c File) Reloaded(next File) (File, Changes) {
	var changes Changes
	changes.compare(reflect.ValueOf(&c).Elem(), reflect.ValueOf(next), "")
	return c, changes
}

func (c *Changes) compare(current, next reflect.Value, prefix string) {
	for field, value := range current.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("toml"), ",")
		if !field.IsExported() || name == "-" {
			continue
		}

		switch other := next.FieldByIndex(field.Index); {
		case same(value, other):
		case field.Tag.Get("reload") == "true":
			value.Set(other)
			c.Applied = append(c.Applied, prefix+name)
		case value.Kind() == reflect.Struct:
			c.compare(value, other, prefix+name+".")
		default:
			c.Restart = append(c.Restart, prefix+name)
		}
	}
}

// same reports whether two settings are equal. An empty list equals a missing one.
func same(a, b reflect.Value) bool {
	return (a.Kind() == reflect.Slice && a.Len()+b.Len() == 0) || reflect.DeepEqual(a.Interface(), b.Interface())
}
