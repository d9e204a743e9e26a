package weak

import (
	"bytes"
	"compress/gzip"
	"flag"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/trustelem/zxcvbn/frequency"
)

var update = flag.Bool("update", false, "write zxcvbn.txt.gz")

// TestCommonWordsAreThoseOfZxcvbn compares the embedded lists with their source.
func TestCommonWordsAreThoseOfZxcvbn(t *testing.T) {
	words := slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(frequency.FrequencyLists))...))))
	want := "\n" + strings.Join(words, "\n") + "\n"
	if *update {
		var packed bytes.Buffer
		w, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid, and a buffer does not fail
		w.Write([]byte(want))
		w.Close()
		if err := os.WriteFile("zxcvbn.txt.gz", packed.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}

	if commonWords() != want {
		t.Error("zxcvbn.txt.gz is outdated: run this test with -update")
	}
}
