package browsertest

import (
	"os/exec"
	"testing"
)

func TestKeepPriority(t *testing.T) {
	usual, err := exec.Command("nice").Output()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("nice", "-n", "-8", "nice")
	KeepPriority(cmd)
	if got, err := cmd.Output(); err != nil || string(got) != string(usual) {
		t.Errorf("the command runs at nice %s, want %s: %v", got, usual, err)
	}
}
