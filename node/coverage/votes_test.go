package coverage

import (
	"strings"
	"testing"
)

// TestVotes: how many nodes may still fail depends on those that answer.
func TestVotes(t *testing.T) {
	for v, want := range map[Votes]string{
		{0, 0}: "It is not known which nodes have a vote.",
		{1, 1}: "One node has a vote. If it fails, nothing can be changed.",
		{1, 0}: "The only voting node does not answer. Nothing can be changed until it does.",
		{2, 2}: "2 of 2 voting nodes answer. If one fails, nothing can be changed.",
		{2, 1}: "1 of 2 voting nodes answers. Nothing can be changed until 2 do.",
		{3, 3}: "3 of 3 voting nodes answer. One may fail.",
		{3, 2}: "2 of 3 voting nodes answer. If one more fails, nothing can be changed.",
		{3, 1}: "1 of 3 voting nodes answers. Nothing can be changed until 2 do.",
		{5, 5}: "5 of 5 voting nodes answer. 2 may fail.",
		{5, 4}: "4 of 5 voting nodes answer. One more may fail.",
		{5, 3}: "3 of 5 voting nodes answer. If one more fails, nothing can be changed.",
	} {
		if got := v.String(); got != want {
			t.Errorf("%+v: %q, want %q", v, got, want)
		}
		if got := v.Describe(false); v.Voters > 0 && !strings.Contains(got, "Nothing can be changed until") {
			t.Errorf("%+v without a quorum: %q", v, got)
		}
	}
}
