package bench

import (
	"os/exec"
	"strings"
	"testing"
)

// BenchmarkModel records the results of webconf's BenchmarkPlannedPages, which needs the inside of that package.
func BenchmarkModel(b *testing.B) {
	t := newTable("Pages at the planned size", "`make bench-planned`: the real pages, with a model of 100 nodes and 20 slots of 5,000 keys. "+
		"The model has no tokens, so the contents of certificates are not known, and the page of a key is not drawn. Each figure is one request.")
	out, err := exec.Command("go", "test", "-run", "^$", "-bench", "PlannedPages$", "-benchtime", "1x", "-timeout", "20m", "../../webconf").CombinedOutput()
	_, rows, found := strings.Cut(string(out), "|---|\n")
	if err != nil || !found {
		b.Fatalf("%v\n%s", err, out)
	}
	for row := range strings.Lines(rows) {
		if cells := strings.Split(row, "|"); len(cells) == 6 {
			t.add(strings.TrimSpace(cells[1]), strings.TrimSpace(cells[2]), strings.TrimSpace(cells[3]), strings.TrimSpace(cells[4]))
		}
	}
	t.save(b)
}
