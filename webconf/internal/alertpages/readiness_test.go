package alertpages

import (
	"fmt"
	"testing"
)

func TestCommandsOfAnItemKeepTheirWords(t *testing.T) {
	const want = `[{"Add \"nas\" with " ["keyferry" "configure" "--allow" "nas:22"]} {"." []}]`
	if got := fmt.Sprintf("%q", passages(`Add "nas" with "keyferry configure --allow nas:22".`)); got != want {
		t.Errorf("got %s", got)
	}
}
