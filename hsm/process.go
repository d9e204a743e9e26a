package hsm

import (
	"bufio"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/internal/proc"
)

// The file descriptors a child finds open, besides the standard ones.
const (
	ChildConn = 3 // the pipe to the parent
	ChildLock = 4 // the lock file, where the configuration names one
)

// LockPassed is set in the environment of a child that gets a lock file. Without one the number may be that of something
// else by the time the child looks.
const LockPassed = "KEYFERRY_HSM_LOCK"

// Lingering is how long calls may go on in a child after the daemon has gone, so that a key is written whole.
const Lingering = 10 * time.Second

// A process is one running child.
type process struct {
	output *lineLog
	cmd    *exec.Cmd
	conn   *conn
	epoch  uint64
	gone   <-chan struct{}
	began  time.Time

	overlooks bool // see Info

	fatalFile string           // see OpenArgs
	fatalCall func() FatalCall // for use after the connection has ended

	asked  atomic.Bool // its end was asked for
	worked atomic.Bool // it answered a call
}

// helperDelay is how long a child that has ended is waited for while a program that its module has started still holds its
// standard error. Some vendors' libraries start one, which goes on.
const helperDelay = time.Second

func startProcess(cfg Config, epoch uint64) (*process, error) {
	if err := exists(cfg.Path); err != nil {
		return nil, err
	}
	control, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	cmd := exec.Command(thisProgram, "hsm-worker")
	var program *os.File
	if len(cfg.Command) > 0 {
		cmd = exec.Command(cfg.Command[0], cfg.Command[1:]...)
	} else if program, err = workerFile(); err != nil && epoch > 0 { // temporary workers would fill the log
		cfg.Log.Warn(`this program is its own HSM worker: see "keyferry serve --check"`, "why", err)
	}
	cmd.Env = append([]string{sharedNShield}, os.Environ()...) // the last value counts
	for k, v := range cfg.Env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	cmd.ExtraFiles = []*os.File{theirs}
	if cfg.Lock != "" {
		lock, err := os.OpenFile(cfg.Lock, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			control.Close()
			return nil, fmt.Errorf("lock file of module %s: %w", cfg.Name, err)
		}
		defer lock.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, lock)
		cmd.Env = append(cmd.Env, LockPassed+"=1")
	}
	files, err := addFiles(cmd, cfg)
	defer closeAll(files)
	if err != nil {
		control.Close()
		return nil, err
	}
	fatal, err := newFatalFile()
	if err != nil {
		control.Close()
		return nil, err
	}
	fatalFile := passFile(cmd, fatal)
	if program != nil { // the child resolves the path, after its descriptors have got their new numbers
		cmd.Path, cmd.Args[0] = passFile(cmd, program), program.Name()
	}
	// A group of its own: Ctrl-C at the terminal must not end the child in the middle of a write.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	logTo := &lineLog{log: cfg.Log, hush: cfg.hush}
	cmd.Stderr = logTo
	cmd.WaitDelay = helperDelay
	if err := proc.StartLax(cmd); err != nil {
		control.Close()
		fatal.Close()
		return nil, fmt.Errorf("starting the HSM worker: %w", err)
	}
	c := newConn(control)
	fatalCall := sync.OnceValue(func() FatalCall {
		defer fatal.Close()
		return readFatalCall(fatal)
	})
	return &process{cmd: cmd, output: logTo, conn: c, epoch: epoch, gone: c.gone, began: time.Now(), fatalFile: fatalFile, fatalCall: fatalCall}, nil
}

// kill ends the child now.
func (p *process) kill() { p.cmd.Process.Kill() }

// lastWord is how long a child has to finish its calls and to leave, before it is killed. It leaves by itself after
// Lingering; one that is stopped, or inside a module that does not return, does not.
const lastWord = Lingering + 2*time.Second

// end makes sure that the child is gone and says how it ended.
func (p *process) end() string {
	p.conn.close() // a child whose pipe closes finishes its calls and exits
	defer time.AfterFunc(lastWord, p.kill).Stop()
	<-p.gone
	if p.cmd.ProcessState == nil {
		p.cmd.Wait() // its text says less than the state
	}
	fatal := p.fatalCall()
	if p.cmd.ProcessState == nil {
		return "unknown"
	}
	if fatal.Function != "" {
		return fmt.Sprintf("%s (%s)", fatal, p.cmd.ProcessState)
	}
	return p.cmd.ProcessState.String()
}

// lineLog passes what a module prints to the log, line by line, cut to a sane length and without codes.
type lineLog struct {
	log   *slog.Logger
	hush  func(text []byte)
	rest  []byte
	steps atomic.Uint64 // counts the starts and ends of writes, so it is odd during one
}

// outputPause is how long no output must arrive before all earlier output counts as read.
const outputPause = 100 * time.Millisecond

// awaitIdle returns when the log has caught up with the module.
func (l *lineLog) awaitIdle() {
	for {
		before := l.steps.Load()
		time.Sleep(outputPause)
		if before%2 == 0 && l.steps.Load() == before {
			return
		}
	}
}

// mostSaid is how long a line may be before it is cut.
const mostSaid = 4096 + maxPrintedCode

func (l *lineLog) Write(b []byte) (int, error) {
	l.steps.Add(1)
	defer l.steps.Add(1)
	l.rest = append(l.rest, b...)
	for {
		n, line, _ := bufio.ScanLines(l.rest, false)
		if n == 0 && len(l.rest) < mostSaid {
			return len(b), nil
		}
		if n == 0 {
			l.hush(l.rest)
			n = len(l.rest) - maxPrintedCode // what follows may be the beginning of a code
			line = l.rest[:n]
		}
		l.hush(line)
		l.log.Info("HSM module says", "line", strings.ToValidUTF8(string(blanked.ReplaceAll(line, []byte("(code)"))), "?"))
		l.rest = l.rest[n:]
	}
}
