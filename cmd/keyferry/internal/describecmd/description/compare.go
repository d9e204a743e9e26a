package description

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A Difference is a setting that a file gives another value than the cluster has.
type Difference struct {
	Setting string `json:"setting"`
	From    string `json:"from,omitempty"` // empty for a new object
	To      string `json:"to"`
}

// Compare returns the settings of want that differ in have, where nil counts as the zero value. The order within a list does not matter.
func Compare[T any](have, want T) (list []Difference) {
	for _, field := range givenSettings(want) {
		from := valueText(reflect.ValueOf(have).FieldByIndex(field.Index))
		to := valueText(reflect.ValueOf(want).FieldByIndex(field.Index))
		if from != to && field.Tag.Get("compare") != "no" {
			list = append(list, Difference{Setting: settingName(field), From: from, To: to})
		}
	}
	return list
}

// Given returns all settings that a file gives a new object.
func Given[T any](want T) (list []Difference) {
	for _, field := range givenSettings(want) {
		list = append(list, Difference{Setting: settingName(field), To: valueText(reflect.ValueOf(want).FieldByIndex(field.Index))})
	}
	return list
}

func givenSettings[T any](object T) []reflect.StructField {
	v := reflect.ValueOf(object)
	return slices.DeleteFunc(reflect.VisibleFields(v.Type()), func(field reflect.StructField) bool {
		return field.Type.Kind() != reflect.Pointer || v.FieldByIndex(field.Index).IsNil()
	})
}

func settingName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("toml"), ",")
	return name
}

// valueText returns the same text for equal values of a setting.
func valueText(pointer reflect.Value) string {
	value := reflect.Zero(pointer.Type().Elem())
	if !pointer.IsNil() {
		value = pointer.Elem()
	}

	switch value.Kind() {
	case reflect.String:
		return fmt.Sprintf("%q", value.String())
	case reflect.Slice:
		var items []string
		for _, item := range value.Seq2() {
			items = append(items, fmt.Sprintf("%q", item.String()))
		}
		slices.Sort(items)
		return "[" + strings.Join(slices.Compact(items), ", ") + "]"
	}
	return fmt.Sprint(value)
}
