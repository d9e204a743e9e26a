package guiderun

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	commandLimit = 10 * time.Minute      // the test of an HSM takes several minutes on a busy machine
	promptLimit  = 10 * time.Second      // a prompt without an answer fails after this time
	quiet        = 50 * time.Millisecond // without output, before the screen is searched for a prompt
	mostAnswers  = 30                    // a command that asks more often does not accept an answer
)

// A Terminal is one shell, which keeps its variables and its directory from one block to the next.
type Terminal struct {
	t      testing.TB
	script io.Writer // the standard input of the shell
	screen *os.File  // the master of the pseudo-terminal, whose other side is the shell's descriptor 3
}

// A Result is what commands have printed, and whether one of them has failed.
type Result struct {
	Output string
	Failed bool
}

// OpenTerminal starts shell, which must be bash or run it. It ends with the test.
func OpenTerminal(t testing.TB, shell *exec.Cmd) *Terminal {
	t.Helper()
	master, slave, err := openPTY()
	if err != nil {
		t.Fatalf("opening a terminal: %v", err)
	}
	defer slave.Close()

	shell.ExtraFiles = []*os.File{slave}
	script, err := shell.StdinPipe()
	if err == nil {
		err = shell.Start()
	}
	if err != nil {
		t.Fatalf("starting a shell: %v", err)
	}

	t.Cleanup(func() {
		master.Close()
		shell.Process.Kill()
		shell.Wait()
	})
	fmt.Fprintln(script, "trap 'guide_failed=1' ERR")
	return &Terminal{t: t, script: script, screen: master}
}

func openPTY() (master, slave *os.File, err error) {
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}

	master = os.NewFile(uintptr(fd), "/dev/ptmx")
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)); err == nil {
		slave, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	}
	if err != nil {
		master.Close()
		return nil, nil, err
	}
	return master, slave, nil
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// Script runs commands as a script does: they read input, and see no terminal.
func (term *Terminal) Script(commands, input string) Result {
	term.t.Helper()
	line := fmt.Sprintf(`guide_out=$(mktemp); eval %s < <(printf %%s %s) >"$guide_out" 2>&1 3>&-; cat "$guide_out" >&3; rm "$guide_out"`,
		quote(commands), quote(input))
	return term.run(commands, line, nil)
}

// A Typist answers a prompt. It gets all output of the commands, and the part since its last answer.
type Typist func(screen, unanswered string) (line string, ok bool)

// Type runs commands as a person does, at the terminal. The output includes the prompts, and those answers that are not hidden.
func (term *Terminal) Type(commands string, typist Typist) Result {
	term.t.Helper()
	return term.run(commands, fmt.Sprintf("eval %s <&3 >&3 2>&3 3>&-", quote(commands)), typist)
}

var (
	endMark = regexp.MustCompile("\x1e([01])\x1e")
	asks    = regexp.MustCompile(promptEnd)
)

// promptEnd matches the rest of a line that waits for an answer.
const promptEnd = `[^\n]*[:?.\]] \z`

func (term *Terminal) run(commands, line string, typist Typist) Result {
	term.t.Helper()
	fmt.Fprintf(term.script, "guide_failed=0; %s; printf '\\036%%s\\036' $guide_failed >&3\n", line)

	var raw []byte
	var answered, answers int
	began, heard := time.Now(), time.Now()
	for buffer := make([]byte, 4096); ; {
		term.screen.SetReadDeadline(time.Now().Add(quiet))
		n, err := term.screen.Read(buffer)
		raw = append(raw, buffer[:n]...)
		if end := endMark.FindSubmatchIndex(raw); end != nil {
			return Result{Output: trimLines(render(raw[:end[0]])), Failed: raw[end[2]] == '1'}
		}

		unanswered := render(raw[answered:])
		var trouble string
		switch {
		case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
			trouble = "the shell has ended"
		case time.Since(began) > commandLimit || answers > mostAnswers:
			trouble = "the commands do not end"
		case n > 0:
			heard = time.Now()
		case time.Since(heard) > promptLimit && asks.MatchString(unanswered):
			trouble = "nothing answers this prompt"
		case typist != nil:
			if reply, ok := typist(render(raw), unanswered); ok {
				fmt.Fprintln(term.screen, reply)
				answered = len(raw)
				answers++
			}
		}
		if trouble != "" {
			term.t.Fatalf("%s:\n%s\n%s", trouble, commands, render(raw))
		}
	}
}

var color = regexp.MustCompile(`\x1b\[[\d;]*m`)

// render returns what stays on the screen, without colors: a progress line is overwritten after a carriage return.
func render(raw []byte) string {
	lines := strings.Split(color.ReplaceAllString(string(raw), ""), "\n")
	for i, line := range lines {
		if i < len(lines)-1 {
			line = strings.TrimRight(line, "\r")
		}
		lines[i] = line[strings.LastIndex(line, "\r")+1:]
	}
	return strings.Join(lines, "\n")
}

var trailingSpace = regexp.MustCompile(`(?m) +$`)

func trimLines(text string) string { return trailingSpace.ReplaceAllString(text, "") }
