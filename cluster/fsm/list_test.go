package fsm

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// Approvals are bound to the JSON of an act, so a List must be written exactly as a slice is.
func TestListIsEncodedAsSlice(t *testing.T) {
	type withSlice struct {
		Keys []model.ActKey `json:"keys,omitempty"`
	}
	type withList struct {
		Keys model.List[model.ActKey] `json:"keys,omitzero"`
	}

	for _, text := range []string{`{}`, `{"keys":null}`, `{"keys":[]}`, `{"keys":[ {"label":"<ü>","fp":"a"}, {} ]}`} {
		var slice withSlice
		var list withList
		if err := errors.Join(json.Unmarshal([]byte(text), &slice), json.Unmarshal([]byte(text), &list)); err != nil {
			t.Fatal(err)
		}
		want, _ := json.Marshal(slice)
		got, _ := json.Marshal(list)
		if string(got) != string(want) || list.Keys != model.ListOf(slice.Keys...) || !slices.Equal(list.Keys.Items(), slice.Keys) {
			t.Errorf("%s is written as %s, want %s", text, got, want)
		}
	}

	if err := json.Unmarshal([]byte(`{"keys":[{"later":1}]}`), new(withList)); err == nil {
		t.Error("an unknown field is accepted")
	}
}
