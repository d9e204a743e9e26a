package forward

import (
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/text"
)

// Summary joins the notes of nodes that are done into one line, and drops nothing. A sentence that each says about itself, such as
// "It is active on node1", appears once with all names. Any other follows, after the name of its node.
func Summary(results []Result) string {
	var nodes []string
	for _, r := range results {
		nodes = append(nodes, r.Node)
	}

	names := text.And(slices.Sorted(slices.Values(nodes)))
	// said has the sentences of each node. ofAll has the same sentences, with all names in place of the node's own.
	said := make([][]string, len(results))
	ofAll := make([][]string, len(results))
	for i, r := range results {
		itself := regexp.MustCompile(`( (?:on|to|from) )` + regexp.QuoteMeta(r.Node) + `([ ,]|\.$)`)
		for _, line := range r.Lines {
			for s := range strings.SplitSeq(strings.TrimSuffix(line, "."), ". ") {
				said[i], ofAll[i] = append(said[i], s+"."), append(ofAll[i], itself.ReplaceAllString(s+".", "${1}"+names+"${2}"))
			}
		}
	}

	var common, own []string
	for i, node := range nodes {
		speaker := node + ": "
		for k, s := range ofAll[i] {
			if slices.ContainsFunc(ofAll, func(other []string) bool { return !slices.Contains(other, s) }) {
				own = append(own, speaker+said[i][k])
				speaker = ""
			} else if i == 0 {
				common = append(common, s)
			}
		}
	}

	if len(common) == 0 || !strings.Contains(common[0], names) {
		common = slices.Insert(common, 0, "Done on "+names+".")
	}
	return strings.Join(append(common, own...), " ")
}
