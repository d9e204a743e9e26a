package acts

import "strings"

// ListKeys formats the number of keys and their first few fingerprints.
func ListKeys(prints []string) string {
	var names []string
	for _, fp := range prints[:min(len(prints), 5)] {
		names = append(names, Short(fp))
	}
	text := Plural(len(prints), "key") + ", " + strings.Join(names, " ")
	if len(prints) > len(names) {
		text += " …"
	}
	return text
}
