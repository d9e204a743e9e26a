package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

func TestRemovedApplicationLosesItsCode(t *testing.T) {
	t.Parallel()
	a := newAppNode(t, nil)
	if err := a.Slots.Create(t.Context(), console, slots.NewSlot{Label: "web", Mode: model.Generated, OpenAlone: true}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"leaves", "stays"} {
		a.app(t, model.App{Name: name, Slots: []string{"web"}, Delivery: model.Delivery{Kind: model.DeliverFile}}, "true")
	}

	codeOf := func(app string) string {
		code, _ := os.ReadFile(filepath.Join(a.cfg.CodesDir, app, "web")) // it is empty while there is no file
		return string(code)
	}

	nodetest.Eventually(t, "the code is delivered", func() bool { return codeOf("leaves") != "" })
	old := codeOf("leaves")
	if err := a.Apps.Remove(t.Context(), console, "leaves"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the code is replaced", func() bool { return len(a.Apps.AwaitNewCodes(t.Context(), "leaves", []string{"web"})) == 0 })
	nodetest.Eventually(t, "the other application gets the new code", func() bool { return codeOf("stays") != "" && codeOf("stays") != old })

	kept := a.Apps.Completed(model.App{Name: "stays", Nodes: []string{"node1"}})
	if len(kept.Slots) != 1 || kept.Restart.Target != "stays" || kept.Delivery.Kind != model.DeliverFile || len(kept.Nodes) != 1 {
		t.Errorf("a change of the nodes gives %+v", kept)
	}
}
