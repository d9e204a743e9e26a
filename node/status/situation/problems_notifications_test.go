package situation

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/notify"
)

// A refused address is a problem until a mail has reached all addresses, or the addresses have changed.
func TestAddressRefused(t *testing.T) {
	mail := notify.NodeRecipient{Name: "ops", Node: "node1", Where: "left@example.com, pki@example.com"}
	with := func(change func(*notify.NodeRecipient)) *Situation {
		o := mail
		change(&o)
		return &Situation{Node: "node1", NodeRecipients: []notify.NodeRecipient{o}}
	}

	list := with(func(o *notify.NodeRecipient) { o.Partial = true }).recipientProblems()
	if len(list) != 1 || list[0].Kind != addressRefused.Code {
		t.Fatalf("%+v", list)
	}

	for name, c := range map[string]struct {
		change func(*notify.NodeRecipient)
		over   bool
	}{
		"after a restart": {func(*notify.NodeRecipient) {}, false},
		"delivered":       {func(o *notify.NodeRecipient) { o.Delivered = time.Now() }, true},
		"corrected":       {func(o *notify.NodeRecipient) { o.Where = "pki@example.com" }, true},
	} {
		if v := with(c.change); len(v.recipientProblems()) > 0 || v.Sees(list[0].Identity) != c.over {
			t.Errorf("%s: it should be over: %t", name, c.over)
		}
	}
}
