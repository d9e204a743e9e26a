package keycmd

import (
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
)

func TestKeyThatStaysOnANodeIsAFinding(t *testing.T) {
	p := destroyProgress{done: []string{"node1"}}
	if err := p.result(); err != nil {
		t.Errorf("destroyed everywhere: %v", err)
	}

	p.later = []string{"node3"}
	if err := p.result(); err == nil || base.ExitStatus(err) != base.ExitNo {
		t.Errorf("node3 is offline: %v", err)
	}
}
