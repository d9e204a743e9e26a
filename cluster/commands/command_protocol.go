package commands

import (
	"reflect"
	"strconv"

	"github.com/keyferry/keyferry/cluster/model"
)

// Protocol returns the protocol that cmd needs, or 0 if MinProtocol is enough.
func Protocol(cmd Command) int {
	need := max(KindsSince[cmd.Kind()], FieldsSince(reflect.ValueOf(cmd)))
	if note, ok := cmd.(*RecordNote); ok && note.Act == model.NoteDenied { // an older node would record it without its alert
		need = max(need, 8)
	}
	if dismissal, ok := cmd.(*DismissItem); ok && dismissal.Item == model.ItemProvider {
		need = max(need, 8)
	}
	if request, ok := cmd.(*RequestApproval); ok {
		if asked, err := request.Decode(); err == nil {
			need = max(need, Protocol(asked))
		}
	}
	return need
}

// FieldsSince is the highest Protocol that the fields ask for which are set in v. Fields that came after MinProtocol say in a
// tag since when they are there: since:"8".
func FieldsSince(v reflect.Value) (since int) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return FieldsSince(v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !field.IsExported() || value.IsZero() {
				continue
			}
			own, _ := strconv.Atoi(field.Tag.Get("since"))
			since = max(since, own, FieldsSince(value))
		}
	case reflect.Map:
		for _, value := range v.Seq2() {
			since = max(since, FieldsSince(value))
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return 0
		}
		for _, value := range v.Seq2() {
			since = max(since, FieldsSince(value))
		}
	}
	return since
}

// ProtocolOf returns the protocol that a program needs to read e, or 0 if MinProtocol is enough.
func (e *LogEntry) ProtocolOf() int {
	return max(Protocol(e.Command), FieldsSince(reflect.ValueOf(e.Meta)))
}
