package words

import (
	"strings"
	"testing"
)

func TestRecordNote(t *testing.T) {
	if note := RecordNote(false, new(true)); !strings.Contains(note, "SHA-256 of each signature") {
		t.Errorf("switching the record on says %q", note)
	}

	for change, note := range map[string]string{
		"leaving it alone": RecordNote(false, nil),
		"leaving it off":   RecordNote(false, new(false)),
		"leaving it on":    RecordNote(true, new(true)),
		"switching it off": RecordNote(true, new(false)),
	} {
		if note != "" {
			t.Errorf("%s says %q", change, note)
		}
	}
}
