package situation

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestDomainWithoutASpareCodeIsReported(t *testing.T) {
	for spare, want := range map[string]bool{"": true, "digest": false} {
		v := lockedKeyOn("node1")
		seated("node1", model.Generated, model.Active, "")(v)
		slot := v.State.Slots["ca"]
		slot.Domain = model.Domain{ID: "domain", Sealed: model.SealedDomain{
			Lock: v.State.Backup.KeyLock(), Code: v.State.Backup.Code.Digest(), Spare: model.SpareSeal{Code: spare}}}
		v.State.Slots["ca"] = slot

		list := v.domainProblems()
		if slices.ContainsFunc(list, func(p Problem) bool { return p.Kind == domainWithoutSpare.Code }) != want {
			t.Errorf("with the spare code %q: %+v", spare, list)
		}
	}
}
