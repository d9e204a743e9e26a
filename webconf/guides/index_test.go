package guides

import (
	"slices"
	"strings"
	"testing"
)

// TestWordsOfOtherProducts requires that people find their page by the words that they know. The search reads only headings.
func TestWordsOfOtherProducts(t *testing.T) {
	words := []string{
		"PrimeKey", "Keyfactor", "ProtectServer", "ctident", "POK", "Luna", "partition", "HA group", "DPoD", "DigiCert", "IoT-HSM",
		"SIEM", "tamper", "backup HSM", "Windows", "CNG", "TDE", "payment", "tokenization",
	}
	for _, word := range words {
		found := slices.ContainsFunc(Search(word), func(h Hit) bool { return strings.HasPrefix(h.Path, Root+"/other-products#") })
		if !found {
			t.Errorf("a search for %q does not find docs/concepts/other-products.md: put it into a heading there", word)
		}
	}
}
