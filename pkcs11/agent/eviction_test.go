package agent

import (
	"io"
	"testing"
	"time"
)

func TestOldestConnectionGivesWay(t *testing.T) {
	config := newFake(t).config(t)
	run(t, config)
	oldest := connect(t, config, "")
	io.WriteString(oldest, "a call")
	for range maxPerUser - spareConnections {
		connect(t, config, "")
	}
	oldest.SetDeadline(time.Now().Add(time.Minute))
	if got, err := io.ReadAll(oldest); err != nil || string(got) != "a call" {
		t.Errorf("the oldest connection got %q, %v; want its reply and its end", got, err)
	}
}
