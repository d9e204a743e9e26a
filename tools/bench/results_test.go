package bench

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var resultsFile = flag.String("results", "", "`file` that benchmarks write their tables to")

const resultsHead = "# Benchmark results\n\nWritten by the benchmarks; do not edit. Compare ratios: absolute times depend on the machine and its load.\n"

// A table is one section of RESULTS.md.
type table struct {
	title, method string
	load          string
	rows          [][4]string // what, measured, floor or aim, ratio
}

func newTable(title, method string) *table {
	return &table{title: title, method: method, load: loadAverage()}
}

// save replaces the table's section in the results file, and keeps the others.
func (t *table) save(b *testing.B) {
	b.Log("\n" + t.String())
	if *resultsFile == "" {
		return
	}

	old, err := os.ReadFile(*resultsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		b.Fatal(err)
	}

	const heading = "\n## "
	sections := slices.DeleteFunc(strings.Split(string(old), heading)[1:], func(s string) bool { return strings.HasPrefix(s, t.title+"\n") })
	sections = append(sections, t.String())
	slices.Sort(sections)
	if err := os.WriteFile(*resultsFile, []byte(resultsHead+heading+strings.Join(sections, heading)), 0o644); err != nil {
		b.Fatal(err)
	}
}

// keepOtherRows adds the rows of the results file that this run has not measured, each with the commit that it is from.
func (t *table) keepOtherRows(b *testing.B) {
	old, err := os.ReadFile(*resultsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		b.Fatal(err)
	}
	t.rows = mergeRows(string(old), t.title, t.rows)
}

// mergeRows returns the rows of a section of results, with measured ones in the place of their predecessors or at the end.
func mergeRows(results, title string, measured [][4]string) (rows [][4]string) {
	_, section, _ := strings.Cut(results, "\n## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, from, _ := strings.Cut(section, "\n- Commit: ")
	from, _, _ = strings.Cut(from, "\n")
	_, body, _ := strings.Cut(section, "|---|\n")

	const earlier = ", earlier run of "
	for line := range strings.Lines(body) {
		cells := strings.Split(strings.Trim(line, "| \n"), " | ")
		if len(cells) != 4 {
			continue
		}
		if !strings.Contains(cells[1], earlier) {
			cells[1] += earlier + from
		}
		rows = append(rows, [4]string(cells))
	}

	for _, r := range measured {
		i := slices.IndexFunc(rows, func(old [4]string) bool { return old[0] == r[0] })
		if i < 0 {
			rows = append(rows, r)
		} else {
			rows[i] = r
		}
	}
	return rows
}

func TestMergeRows(t *testing.T) {
	const results = "\n## Setup\n\n- Commit: abc\n\n| what | measured | floor or aim | ratio |\n|---|---|---|---|\n" +
		"| a | 1 s | x | 1 |\n| b | 2 s | x | 2 |\n\n## Slots\n| other | 3 s | x | 3 |\n"
	got := mergeRows(results, "Setup", [][4]string{{"c", "5 s", "y", "5"}, {"a", "4 s", "y", "4"}})
	want := [][4]string{{"a", "4 s", "y", "4"}, {"b", "2 s, earlier run of abc", "x", "2"}, {"c", "5 s", "y", "5"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func (t *table) add(what, measured, beside, ratio string) {
	t.rows = append(t.rows, [4]string{what, measured, beside, ratio})
}

// against adds a row for something that has a median and a worst case that it should keep to.
func (t *table) against(what string, took []time.Duration, median, worst time.Duration) {
	slices.Sort(took)
	mid := took[len(took)/2]
	last := took[len(took)-1]
	t.add(what, fmt.Sprintf("median %s, worst %s of %d", ms(mid), ms(last), len(took)), fmt.Sprintf("aim %s, worst %s", ms(median), ms(worst)),
		fmt.Sprintf("%.2f, %.2f", mid.Seconds()/median.Seconds(), last.Seconds()/worst.Seconds()))
}

// beside adds a row that compares a median with the bare PKCS#11 calls.
func (t *table) beside(what string, took []time.Duration, calls string, floor time.Duration) {
	slices.Sort(took)
	mid := took[len(took)/2]
	measured := ms(mid)
	if len(took) > 1 {
		measured = fmt.Sprintf("median %s, worst %s of %d", ms(mid), ms(took[len(took)-1]), len(took))
	}
	t.add(what, measured, calls+": "+ms(floor), fmt.Sprintf("%.1f", mid.Seconds()/floor.Seconds()))
}

func ms(d time.Duration) string {
	if d.Round(time.Millisecond) >= time.Second {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return strconv.FormatFloat(d.Seconds()*1e3, 'g', 3, 64) + " ms"
}

func (t *table) String() string {
	var out strings.Builder
	run := func(name string, args ...string) string {
		text, _ := exec.Command(name, args...).Output()
		return strings.TrimSpace(string(text))
	}

	fmt.Fprintf(&out, "%s\n\n%s\n\n"+
		"- Commit: %s\n- Machine: %d cores (%s), %s on %s, %s\n- Load average (1, 5, 15 minutes): %s before, %s after. "+
		"If it was above %d before, other programs were running, and times are longer than on a quiet machine.\n"+
		"\n| what | measured | floor or aim | ratio |\n|---|---|---|---|\n",
		t.title, t.method, commit(), runtime.NumCPU(), processor(), run("findmnt", "-fno", "FSTYPE", "-T", os.TempDir()),
		run("findmnt", "-fno", "SOURCE", "-T", os.TempDir()), runtime.Version(), t.load, loadAverage(), runtime.NumCPU())
	for _, r := range t.rows {
		fmt.Fprintf(&out, "| %s |\n", strings.Join(r[:], " | "))
	}
	return out.String()
}

// commit names the code that is measured. Results that an earlier benchmark has written are no change of it.
func commit() string {
	name, _ := exec.Command("git", "describe", "--always").Output()
	if exec.Command("git", "diff", "--quiet", "HEAD", "--", ":(top)", ":(top,exclude)tools/bench/RESULTS.md").Run() != nil {
		return strings.TrimSpace(string(name)) + "-dirty"
	}
	return strings.TrimSpace(string(name))
}

func loadAverage() string {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	return strings.Join(strings.Fields(string(text))[:3], ", ")
}

func processor() string {
	text, _ := os.ReadFile("/proc/cpuinfo")
	_, name, _ := strings.Cut(string(text), "model name\t: ")
	name, _, _ = strings.Cut(name, "\n")
	return name
}
