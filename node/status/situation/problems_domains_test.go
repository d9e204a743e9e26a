package situation

import (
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
