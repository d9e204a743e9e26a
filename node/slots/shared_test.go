package slots

import (
	"testing"
	"time"
)

// TestLatePrepared waits for custodians who do not come. The code that somebody has entered for them is wiped.
func TestLatePrepared(t *testing.T) {
	late := &seat{}
	code := "correct horse"
	s := &table{seats: map[string]*seat{"late": late}}
	late.prepare([]byte(code), time.Now())
	kept := late.preparedCode
	s.wipeExpiredCodes(time.Now())
	if string(kept) != code {
		t.Error("the code is wiped before its time is over")
	}
	s.wipeExpiredCodes(time.Now().Add(2 * time.Hour))
	if string(kept) == code || late.preparedCode != nil {
		t.Errorf("after two hours there is still the code %q", kept)
	}
}
