package auditcmd

import (
	"strings"
	"testing"
)

func TestClientNote(t *testing.T) {
	if note := listNote("biuld", 0, false); !strings.Contains(note, `no entry about a client "biuld"`) {
		t.Errorf("without entries: %q", note)
	}
	if note := listNote("", 100, true); !strings.Contains(note, "raise --limit") {
		t.Errorf("at the limit: %q", note)
	}
	if note := listNote("build", 100, false) + listNote("", 0, false); note != "" {
		t.Errorf("with a complete list, or without a client: %q", note)
	}
}
