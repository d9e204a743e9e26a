package clientpages

import (
	"testing"

	"github.com/keyferry/keyferry/node/status/situation"
)

func TestMarkOfApplicationThatWasNeverRestarted(t *testing.T) {
	if mark := RunMark(situation.AppState{}); mark.Word != "No restart due" {
		t.Errorf("the mark is %+v", mark)
	}
}
