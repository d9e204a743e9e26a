package guiderun

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// A World is the machines of one scenario, on a network of their own. They share /mnt and /media, which are another file system.
type World struct {
	*testing.T

	dir      string
	bridge   string
	machines map[string]*Machine
	page     *Page
	answers  []Answer
	meanings []meaning
	seen     string // all output so far, including that of the start
}

// A meaning is the real value for an example of the page.
type meaning struct{ example, real string }

var worlds atomic.Int32

func newWorld(t *testing.T, answers []Answer) *World {
	w := &World{T: t, dir: t.TempDir(), bridge: fmt.Sprint("switch", worlds.Add(1)), machines: map[string]*Machine{}, answers: answers}
	w.check(command("ip", "link", "add", w.bridge, "up", "type", "bridge"))
	w.check(os.Mkdir(w.shared(), 0o755))
	w.check(syscall.Mount("tmpfs", w.shared(), "tmpfs", 0, ""))
	for _, dir := range []string{"media/stick", "media/second", "mnt/nas/keyferry"} {
		w.check(os.MkdirAll(filepath.Join(w.shared(), dir), 0o755))
	}

	t.Cleanup(func() {
		w.powerOff()
		if t.Failed() {
			w.showLogs()
		}
		w.check(syscall.Unmount(w.shared(), syscall.MNT_DETACH))
	})
	return w
}

func (w *World) shared() string { return filepath.Join(w.dir, "shared") }

func (w *World) check(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *World) powerOff() {
	for _, m := range w.machines {
		m.PowerOff()
	}
}

func (w *World) showLogs() {
	for name, m := range w.machines {
		if log, err := os.ReadFile(filepath.Join(m.dir, "disk/var/log/keyferry.log")); err == nil {
			lines := splitLines(string(log))
			w.Logf("the log of %s ends with:\n%s", name, strings.Join(lines[max(0, len(lines)-5):], "\n"))
		}
	}
}

// On returns a machine, which boots when it is first named.
func (w *World) On(name string) *Machine {
	w.Helper()
	if m := w.machines[name]; m != nil {
		return m
	}
	if !slices.Contains(hosts, name) {
		w.Fatalf("there is no machine %s. Choose from: %s", name, strings.Join(hosts, " "))
	}

	m := &Machine{Name: name, w: w, dir: filepath.Join(w.dir, name)}
	w.machines[name] = m
	if _, err := os.Stat(m.dir); err != nil {
		m.install()
	}
	m.PowerOn()
	return m
}

// Replace destroys a machine with its HSM, and returns a new one with its name and address.
func (w *World) Replace(name string) *Machine {
	w.Helper()
	if m := w.machines[name]; m != nil {
		m.PowerOff()
		delete(w.machines, name)
	}
	w.check(os.RemoveAll(filepath.Join(w.dir, name)))
	return w.On(name)
}

// Means says that an example of the page, such as a serial number, stands for a real value: in later commands, and in their output.
func (w *World) Means(example, real string) {
	w.meanings = slices.Insert(w.meanings, 0, meaning{example, real})
}

func (w *World) toReal(commands string) string {
	var pairs []string
	for _, m := range w.meanings {
		pairs = append(pairs, m.example, m.real)
	}
	return strings.NewReplacer(pairs...).Replace(commands)
}

func (w *World) toPage(out string) string {
	var pairs []string
	for _, m := range w.meanings {
		pairs = append(pairs, m.real, m.example)
	}
	return strings.NewReplacer(pairs...).Replace(out)
}

// Block returns the first block of the page that contains part, and is neither commands nor output.
func (w *World) Block(part string) string {
	w.Helper()
	i := slices.IndexFunc(w.page.Others, func(b Block) bool { return strings.Contains(b.Text, part) })
	if i < 0 {
		w.Fatalf("%s has no block with %q", w.page.Path, part)
	}
	return w.toReal(w.page.Others[i].Text)
}

// Seen returns the last match of a pattern, or of its group, in all that commands have printed.
func (w *World) Seen(pattern string) string {
	w.Helper()
	return w.find(w.seen, pattern, 0)
}

func (w *World) find(text, pattern string, back int) string {
	w.Helper()
	found := regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1)
	if len(found) <= back {
		w.Fatalf("no command has printed %q", pattern)
	}
	match := found[len(found)-1-back]
	return match[len(match)-1]
}

// An Answer is what the reader types at a prompt.
type Answer struct {
	Prompt string // a pattern for a part of the line that asks; one that ends with `\n` matches whole lines before the cursor
	Text   string
	Seen   string // instead of Text, a pattern for something that a command has printed, as for World.Seen
	Back   int    // with Seen, 1 chooses the match before the last
}

// typist tries the given answers first, and then those of the scenario. It repeats a new secret by itself.
func (w *World) typist(answers []Answer) Typist {
	var last string
	return func(screen, unanswered string) (string, bool) {
		for _, a := range slices.Concat([]Answer{{Prompt: "Repeat it", Text: last}}, answers, w.answers) {
			end := promptEnd
			if strings.HasSuffix(a.Prompt, `\n`) {
				end = `\z`
			}
			if !regexp.MustCompile("(?:" + a.Prompt + ")" + end).MatchString(unanswered) {
				continue
			}

			last = a.Text
			if a.Seen != "" {
				last = w.find(w.seen+screen, a.Seen, a.Back)
			}
			return last, true
		}
		return "", false
	}
}
