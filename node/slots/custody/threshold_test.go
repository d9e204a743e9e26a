package custody

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestDefaultThresholdSurvivesOneLoss(t *testing.T) {
	const refused = 0
	for _, c := range []struct{ holders, given, current, of, want int }{
		{holders: 2, want: refused},
		{holders: 2, given: 2, want: 2},
		{holders: 3, want: 2},
		{holders: 3, current: 1, want: 2},
		{holders: 5, current: 3, want: 3},
		{holders: 3, current: 3, of: 4, want: refused},
		{holders: 3, current: 3, of: 3, want: 3},
		{holders: 2, current: 1, of: 2, want: refused},
	} {
		n := NewCustody{Threshold: c.given, Holders: make([]string, c.holders)}
		n, err := n.withThreshold(model.Split{Threshold: c.current, Shares: make([]model.Share, c.of)})
		if (err != nil) != (c.want == refused) || (err == nil && n.Threshold != c.want) {
			t.Errorf("%+v: %d, %v", c, n.Threshold, err)
		}
	}
}
