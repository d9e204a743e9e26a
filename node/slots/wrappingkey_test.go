package slots

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

func TestTakenNumberOfTestKey(t *testing.T) {
	t.Parallel()
	why := whyNotProved(hsm.Error{Code: hsm.Occupied, Detail: "asymmetric key 0x0007, which may be in another domain", Advice: "Replace one of the two keys"})
	if !strings.Contains(why, "0x0007") || !strings.Contains(why, "--none") || !strings.HasSuffix(why, "no longer count") {
		t.Errorf("the reason does not name the number, the remedy and its cost: %s", why)
	}
}
