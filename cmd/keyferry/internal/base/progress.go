package base

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/progress"
	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

const (
	progressDelay = time.Second // how long a command must be silent before progress is shown
	progressTick  = 200 * time.Millisecond
)

// A Progress shows on a terminal that a command is working, once it has been silent for a second. It erases its line before any
// other output. Its methods do nothing on a nil progress.
type Progress struct {
	terminal *os.File

	mu      sync.Mutex
	began   time.Time // of the work since the last prompt
	printed time.Time // the time of the last output
	midLine bool      // the last output has not ended its line
	paused  int       // the number of prompts that are open
	width   int       // of the line on the terminal
	stopped bool
	report  progress.Report // what the command is doing; zero if that is not known
}

// TerminalOf returns the file of a stream that is a terminal, or nil.
func TerminalOf[S any](stream S) *os.File {
	if f, ok := any(stream).(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// StartProgress begins to show progress, unless output goes to a pipe or file.
func (a *App) StartProgress() {
	if TerminalOf(a.Out) == nil || TerminalOf(a.Err) == nil {
		return
	}
	p := &Progress{terminal: TerminalOf(a.Err), began: time.Now(), printed: time.Now()}
	a.Progress = p
	a.Out = progressWriter{p, a.Out}
	a.Err = progressWriter{p, a.Err}
	a.Stdout = progressWriter{p, a.Stdout}
	go func() {
		for frame := 0; p.draw(frame); frame++ {
			time.Sleep(progressTick)
		}
	}()
}

// draw shows the next frame if the command has been silent long enough. It returns false once the progress is stopped.
func (p *Progress) draw(frame int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped { // the terminal may be closed
		return false
	}
	foreground, err := unix.IoctlGetInt(int(p.terminal.Fd()), unix.TIOCGPGRP)
	inBackground := err == nil && foreground != unix.Getpgrp()
	// Do not draw over a prompt or an unfinished line, nor from a background job.
	if p.paused == 0 && !p.midLine && !inBackground && time.Since(p.printed) >= progressDelay {
		line := []rune(fmt.Sprintf("%c %s (%d s)", `|/-\`[frame%4], describeWork(p.report), int(time.Since(p.began).Seconds())))
		if columns, _, _ := term.GetSize(int(p.terminal.Fd())); columns > 0 { // a line that wraps cannot be erased
			line = line[:min(len(line), columns-1)]
		}
		fmt.Fprintf(p.terminal, "\r%-*s", p.width, string(line))
		p.width = max(p.width, len(line))
	}
	return true
}

func describeWork(r progress.Report) string {
	switch {
	case r.Stage == "":
		return "Working"
	case r.Total == 0:
		return Printable(r.Stage)
	}
	return fmt.Sprintf("%s: %d of %d steps", Printable(r.Stage), r.Done, r.Total)
}

// Show sets what the line says from the next frame on.
func (p *Progress) Show(r progress.Report) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report = r
}

func (p *Progress) erase() {
	if p.width > 0 {
		fmt.Fprint(p.terminal, "\r"+strings.Repeat(" ", p.width)+"\r")
		p.width = 0
	}
}

// change erases the line, and calls f while nothing is drawn.
func (p *Progress) change(f func()) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	f()
}

// Stop erases the line, and shows no more progress.
func (p *Progress) Stop() { p.change(func() { p.stopped = true }) }

// Pause shows nothing while a person types, until resume is called.
func (p *Progress) Pause() (resume func()) {
	p.change(func() { p.paused++ })
	return func() {
		p.change(func() {
			p.paused--
			// the terminal has echoed the end of the line
			p.began = time.Now()
			p.printed = time.Now()
			p.midLine = false
		})
	}
}

type progressWriter struct {
	p  *Progress
	to io.Writer
}

func (w progressWriter) Write(b []byte) (n int, err error) {
	w.p.change(func() {
		if n, err = w.to.Write(b); n > 0 {
			w.p.printed = time.Now()
			w.p.midLine = b[n-1] != '\n'
		}
	})
	return n, err
}
