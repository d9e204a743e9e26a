package coverage

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// Usage returns all that any copy of the key may do. known is false if each module has chosen the usages itself, or has not reported them.
func (d KeyDetails) Usage() (usage hsm.Usage, known bool) {
	for _, c := range d.Copies {
		usage |= UsagesOf(c.Held)
		known = known || UsagesKnown(c.Held)
	}
	return usage, known
}

// UsagesKnown reports whether a node has reported the usages of its copy of a key, and its module has not chosen them itself.
func UsagesKnown(h model.Held) bool {
	for trait := range strings.FieldsSeq(h.Traits) {
		if strings.HasPrefix(trait, "u") {
			return !strings.HasSuffix(trait, "~")
		}
	}
	return false
}
