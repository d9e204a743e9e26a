package guides

import (
	"strings"
	"sync"

	"github.com/keyferry/keyferry/docs"
)

// Moved returns docs/moved.txt: for each released name without a page, the name and optional "#section" that replace it.
// The caller must not change it.
func Moved() map[string]string { return moved() }

var moved = sync.OnceValue(func() map[string]string {
	text, _ := docs.Files.ReadFile("moved.txt") // it is embedded
	table := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if names := strings.Fields(line); len(names) == 2 && names[0] != "#" {
			table[names[0]] = names[1]
		}
	}
	return table
})
