package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestKnownCodeTakesCAKey(t *testing.T) {
	for name, c := range map[string]struct {
		mode   string
		key    model.Held
		alerts int
	}{
		"known code":          {model.Manual, model.Held{Use: model.UseCA, Extractable: true}, 1},
		"generated code":      {model.Generated, model.Held{Use: model.UseCA, Extractable: true}, 0},
		"other key":           {model.Manual, model.Held{Use: model.UseOther, Extractable: true}, 0},
		"non-extractable key": {model.Manual, model.Held{Use: model.UseCA}, 0},
	} {
		v := lockedKeyOn("node1")
		v.State.Backup.Code.Lock = []byte("lock")
		seated("node1", c.mode, model.Active, "")(v)
		c.key.Fingerprint = "ab"
		v.State.Keys["ca"]["node1"] = model.Inventory{}.WithKeys(map[string]model.Held{"ab": c.key})

		if list := v.domainProblems(); len(list) != c.alerts {
			t.Errorf("%s: %+v", name, list)
		}
	}
}

func TestKeyDomainIsOfferedOnlyWhereItCanWork(t *testing.T) {
	for name, c := range map[string]struct {
		second       model.Seat
		action, says string
	}{
		"any HSM":   {model.Seat{}, "Create key domain", "keyferry domains create"},
		"a YubiHSM": {model.Seat{Wrapping: model.Wrapping{Family: "yubihsm"}}, "Show slot", "On node2, the HSM can neither"},
		"NSS":       {model.Seat{NoSeal: true}, "Show slot", "On node2, the HSM can neither"},
	} {
		v := lockedKeyOn("node1")
		v.State.Backup.Code.Lock = []byte("lock")
		seated("node1", model.Manual, model.Active, "")(v)
		v.State.Slots["ca"].Seats["node2"] = c.second
		v.State.Keys["ca"]["node1"] = model.Inventory{}.WithKeys(map[string]model.Held{"ab": {Fingerprint: "ab", Use: model.UseCA, Extractable: true}})

		if list := v.domainProblems(); len(list) != 1 || list[0].Action != c.action || !strings.Contains(list[0].Remedy, c.says) {
			t.Errorf("%s: %+v", name, list)
		}
	}
}

func TestAlertStaysUntilKeysAreNonExtractable(t *testing.T) {
	for extractable, alerts := range map[bool]int{true: 1, false: 0} {
		v := lockedKeyOn("node1")
		v.State.Backup.Code.Lock = []byte("lock")
		seated("node1", model.Manual, model.Active, "")(v)
		slot := v.State.Slots["ca"]
		slot.Sync.Seal = true
		v.State.Slots["ca"] = slot
		key := model.Held{Fingerprint: "ab", Use: model.UseCA, Extractable: extractable}
		v.State.Keys["ca"]["node1"] = model.Inventory{}.WithKeys(map[string]model.Held{"ab": key})

		list := v.domainProblems()
		if len(list) != alerts || (alerts > 0 && !strings.Contains(list[0].Remedy, "what they wait for")) {
			t.Errorf("extractable=%v: %+v", extractable, list)
		}
	}
}
