package listing

import (
	"cmp"
	"strings"
)

// CompareNames orders names as people expect: letter case decides only between names that are otherwise equal.
func CompareNames(a, b string) int {
	return cmp.Or(strings.Compare(strings.ToLower(a), strings.ToLower(b)), strings.Compare(a, b))
}
