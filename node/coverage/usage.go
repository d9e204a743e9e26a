package coverage

import (
	"strings"

	"github.com/keyferry/keyferry/hsm"
)

// Usage returns all that any copy of the key may do. known is false if each module has chosen the usages itself, or has not reported them.
func (d KeyDetails) Usage() (usage hsm.Usage, known bool) {
	for _, c := range d.Copies {
		usage |= hsm.Usage(traitBits(c.Held, "u"))
		for trait := range strings.FieldsSeq(c.Traits) {
			known = known || (strings.HasPrefix(trait, "u") && !strings.HasSuffix(trait, "~"))
		}
	}
	return usage, known
}
