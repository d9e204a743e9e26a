package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// orderedAgo makes signKey an extractable key that a client has created as non-extractable, on tokens in a mode.
func orderedAgo(age time.Duration, mode string) situationChange {
	return func(v *Situation) {
		key := model.Held{Fingerprint: "ab", Label: "signKey", Class: model.PrivateKey, Extractable: true}
		for node := range v.State.Keys["ca"] {
			v.State.Keys["ca"][node] = model.Inventory{Reported: v.Now}.WithKeys(map[string]model.Held{"ab": key})
			seated(node, mode, model.Active, "")(v)
		}

		v.State.Unmet = map[string]model.Unmet{keyName: {Slot: "ca", Key: "ab", Attributes: []string{model.NotExtractable}, Sealable: true, Promised: true}}
		v.State.Seals = map[string]model.SealOrder{keyName: {Slot: "ca", Key: "ab", Cause: model.SealForClient, Time: v.Now.Add(-age), Tokens: 2}}
	}
}

func TestKeyThatWaitsToBeSealed(t *testing.T) {
	problems := func(age time.Duration, mode string) []Problem {
		return compared(lockedKeyOn("node1", "node2"), orderedAgo(age, mode)).exposedProblems()
	}

	if list := problems(5*time.Second, model.Manual); len(list) > 0 {
		t.Errorf("a new key: %+v", list)
	}
	if list := problems(time.Hour, model.Generated); len(list) > 0 {
		t.Errorf("with secret codes: %+v", list)
	}

	list := problems(2*time.Minute, model.Manual)
	if len(list) != 1 || list[0].Severity != Warn {
		t.Fatalf("a key that waits for a person: %+v", list)
	}
	if p := list[0]; !strings.Contains(p.Text, "signKey") || !strings.Contains(p.Remedy, "a backup on another machine") {
		t.Errorf("the problem is %+v", p)
	}
}
