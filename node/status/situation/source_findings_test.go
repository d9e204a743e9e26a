package situation

import (
	"testing"

	"github.com/keyferry/keyferry/node/base/acts"
)

func TestFoundMajorityIsReportedAtOnce(t *testing.T) {
	cached := &acts.PeerProblems{List: []acts.PeerProblem{{Kind: noMajority.Code}, {Kind: reloadFailed.Code}}}
	now := stillTrue(cached, true)
	if LacksMajority(acts.Health{Findings: now}) || len(now.List) != 1 {
		t.Errorf("with a majority: %+v", now)
	}
	if !LacksMajority(acts.Health{Findings: stillTrue(cached, false)}) {
		t.Errorf("without a majority, the finding is lost: %+v", cached)
	}
	if stillTrue(nil, true) != nil || LacksMajority(acts.Health{}) {
		t.Error("a node that has not checked yet has findings")
	}
}
