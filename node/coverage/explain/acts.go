package explain

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// Acts lists actions by their plain names, some of which contain commas.
func Acts(acts []string) string {
	var names []string
	for _, act := range acts {
		names = append(names, model.PlainAct(act))
	}
	return strings.Join(names, "; ")
}
