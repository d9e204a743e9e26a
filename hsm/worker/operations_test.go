package worker

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// WorkerFor finds the token of an operation by the names of fields. With another name, the operation would get the wrong profile.
func TestOperationsNameTheirToken(t *testing.T) {
	ofModule := []string{hsm.OpOpen, hsm.OpInfo, hsm.OpInitToken, hsm.OpTouch, hsm.OpStopTests, hsm.OpProbe, hsm.OpDatabase}

	for name, op := range operations {
		var args reflect.Type
		op(nil, func(target any) error {
			args = reflect.TypeOf(target).Elem()
			return errors.New("the operation must not run")
		})

		has := func(field string, kind reflect.Kind) bool {
			if args.Kind() != reflect.Struct {
				return false
			}
			f, found := args.FieldByName(field)
			return found && f.Type.Kind() == kind
		}
		named := has("Serial", reflect.String) || has("Session", reflect.Uint64)
		if named == slices.Contains(ofModule, name) {
			t.Errorf("the arguments %v of %s name a token or a transfer: %v", args, name, named)
		}
	}
}
