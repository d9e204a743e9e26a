package slotcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots"
)

func TestKeysThatWereNotListedAreNotCounted(t *testing.T) {
	for listed, want := range map[bool]string{true: "last seen with 0 keys", false: "not known which keys"} {
		if got := tokenLeft(slots.RemovalPreview{Listed: listed}); !strings.Contains(got, want) {
			t.Errorf("listed %t: %s", listed, got)
		}
	}
}

func TestActiveSinceTheLastActivation(t *testing.T) {
	seat := model.Seat{State: model.Active, Since: time.Unix(100, 0)}
	seat.Opened = time.Unix(200, 0)
	if got := stateSince(seat); !got.Equal(seat.Opened) {
		t.Errorf("active since %s", got)
	}

	seat.State = model.Down
	if got := stateSince(seat); !got.Equal(seat.Since) {
		t.Errorf("closed since %s", got)
	}
}
