package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A typist answers each prompt with its next paste. Like a person, it is slower than the program, which turns off the echo.
type typist struct {
	keyboard *os.File
	pastes   []string
}

func (p *typist) Write(output []byte) (int, error) {
	if strings.HasSuffix(string(output), ": ") {
		go p.paste(p.pastes[0])
		p.pastes = p.pastes[1:]
	}
	return len(output), nil
}

func (p *typist) paste(text string) {
	for must(unix.IoctlGetTermios(int(p.keyboard.Fd()), unix.TCGETS)).Lflag&unix.ECHO != 0 {
		time.Sleep(time.Millisecond)
	}
	must(io.WriteString(p.keyboard, text))
}

func TestCodeAtTerminal(t *testing.T) {
	want := p11client.EnrollmentCode{Address: "node1.invalid:443"}
	code := want.Text()
	head := code[:72]
	tail := code[72:]
	for name, c := range map[string]struct {
		pastes []string
		says   string
	}{
		"one line":           {[]string{code + "\r"}, ""},
		"wrapped":            {[]string{head + "\r" + tail + "\r"}, ""},
		"part of a mail":     {[]string{"> Hello,\r\n> use " + head + "\r\n> " + tail + "\r\n> Regards\r\nVer"}, ""},
		"line by line":       {[]string{head + "\r", tail + "\r"}, ""},
		"Enter for the last": {[]string{head + "\r\n" + tail, "\r"}, ""},
		"again from the top": {[]string{head + "\r", code + "\r"}, ""},
		"cut off":            {[]string{head + "\r", "\r"}, "copy it again"},
		"something else":     {[]string{"ls\rpwd\r"}, "not an enrollment code"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			keyboard := must(os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0))
			defer keyboard.Close()

			if err := unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0); err != nil {
				t.Fatal(err)
			}

			tty := must(os.OpenFile(fmt.Sprint("/dev/pts/", must(unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN))), os.O_RDWR|unix.O_NOCTTY, 0))
			defer tty.Close()
			person := &typist{keyboard, c.pastes}
			cmd := new(cobra.Command)
			cmd.SetContext(t.Context())
			cmd.SetIn(tty)
			cmd.SetErr(person)
			got, err := readCode(cmd)
			if (c.says == "" && got != want) || (c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says))) || len(person.pastes) > 0 {
				t.Errorf("%+v, %v; not asked for %q", got, err, person.pastes)
			}

			// The shell gets only what is typed next, and nothing else was shown.
			must(keyboard.WriteString("next\r"))
			for _, f := range []*os.File{tty, keyboard} {
				b := make([]byte, 4096)
				if text := string(b[:must(f.Read(b))]); !strings.HasPrefix("next\r\n", strings.TrimSpace(text)) {
					t.Errorf("%s has %q", f.Name(), text)
				}
			}
		})
	}
}

func TestCodeInPipe(t *testing.T) {
	want := p11client.EnrollmentCode{Address: "node1.invalid:443"}
	code := want.Text()
	for text, rest := range map[string]string{
		"\ufeff" + code + "\r\n":                                            "next\n",
		"Hello,\n" + code[:72] + "\n" + code[72:] + "\n":                    code,
		"\xff\xfe" + strings.Join(strings.Split(code, ""), "\x00") + "\x00": "",
	} {
		in := strings.NewReader(text + rest)
		if got, err := pipedCode(secrets.NewReader(in)); got != want || in.Len() != len(rest) {
			t.Errorf("%q: %v, and %d bytes are left", text, err, in.Len())
		}
	}

	if _, err := pipedCode(secrets.NewReader(strings.NewReader(code[:72] + "\n" + code))); err == nil {
		t.Error("the next code was taken for a damaged one")
	}
}
