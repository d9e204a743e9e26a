package cardworker

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/internal/proc"
	"golang.org/x/sys/unix"
)

const (
	exitTimeout = 2 * time.Second // for a worker to exit once its pipe is closed
	maxReplies  = 4 << 20         // bytes
)

// A process is the daemon's handle on a running worker.
type process struct {
	cfg     Config
	cmd     *exec.Cmd
	pipe    *os.File
	replies *json.Decoder
	broken  bool // it has died or hangs
}

// query runs a task that needs no PIN.
func (cfg Config) query(t task) (reply, error) {
	p, err := cfg.start(workerRequest{Do: t})
	if err != nil {
		return reply{}, err
	}
	defer p.stop()
	return p.receive()
}

// Connected lists the names of the readers that the library shows. It is for checks outside the daemon.
func Connected(cfg Config) ([]string, error) {
	found, err := cfg.withDefaults().query(doReaders)
	return found.Readers, err
}

// operate runs a task that needs PINs in a new worker. It sends them only after the worker has found the card.
func (cfg Config) operate(o workerRequest, pin, next []byte) (string, error) {
	p, err := cfg.start(o)
	if err != nil {
		return "", err
	}
	defer p.stop()

	found, err := p.receive()
	if err != nil {
		return "", err
	}

	timeout := cfg.Timeout
	if found.Cards[0].PINPad {
		timeout *= padTimeouts
	}

	p.pipe.SetDeadline(time.Now().Add(timeout))
	if err := cmp.Or(writePIN(p.pipe, pin), writePIN(p.pipe, next)); err != nil {
		return "", p.abort(err)
	}

	result, err := p.receive()
	for result.Working { // each key agreement can wait for a touch
		p.pipe.SetDeadline(time.Now().Add(timeout))
		if result, err = p.receive(); reader.CodeOf(err) == reader.Hangs {
			return "", found.Cards[0].Unanswered()
		}
	}

	if p.broken && o.Do == doChange {
		return "", found.Cards[0].Interrupted()
	}
	return result.Answer, err
}

func (cfg Config) start(o workerRequest) (*process, error) {
	if cfg.Module == "" {
		return nil, reader.Errorf(reader.NoModule, "this node has no card reader: add a [cards] section to its configuration")
	}

	o.Module = cfg.Module
	o.Readers = cfg.Readers
	if cfg.Own != nil {
		own := cfg.Own()
		if own.OnCards != "" && len(cfg.Readers) == 0 {
			return nil, SharedError(own.OnCards)
		}
		o.Hidden = own.Serials
	}

	p, err := cfg.spawn()
	if err != nil {
		return nil, reader.Errorf(reader.Failed, "the process for the card readers does not start: %w", err)
	}

	p.pipe.SetDeadline(time.Now().Add(cfg.Timeout))
	if err := json.NewEncoder(p.pipe).Encode(o); err != nil {
		defer p.stop()
		return nil, p.abort(err)
	}
	return p, nil
}

// SharedError returns the error that the readers must be configured, because some of them hold the tokens of this module.
func SharedError(module string) error {
	return reader.Errorf(reader.Shared, "module %s has its tokens on cards, and reading one could close its slot: "+
		"name the readers for people's cards in the setting cards.readers", module)
}

func (cfg Config) spawn() (*process, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}

	ours := os.NewFile(uintptr(fds[0]), Command)
	theirs := os.NewFile(uintptr(fds[1]), "daemon")
	defer theirs.Close()

	// Its output is discarded: with debugging on, libraries print PINs in forms that no filter knows.
	cmd := exec.Command(cfg.Command[0], cfg.Command[1:]...)
	cmd.Env = os.Environ()
	for name, value := range cfg.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}

	cmd.ExtraFiles = []*os.File{theirs}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not interrupt the change of a PIN
	if err := proc.Start(cmd); err != nil {
		ours.Close()
		return nil, err
	}
	return &process{cfg: cfg, cmd: cmd, pipe: ours, replies: json.NewDecoder(io.LimitReader(ours, maxReplies))}, nil
}

func (p *process) receive() (r reply, err error) {
	if err := p.replies.Decode(&r); err != nil {
		return reply{}, p.abort(err)
	}
	if r.Error != nil {
		return reply{}, r.Error
	}
	return r, nil
}

// abort stops a worker whose pipe has failed, and returns a descriptive error.
func (p *process) abort(err error) error {
	p.broken = true
	p.cmd.Process.Kill()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return reader.Errorf(reader.Hangs, "a card reader does not answer: remove the card and insert it again. If that does not help, reconnect the reader")
	}
	return reader.Errorf(reader.Failed, "the PKCS#11 library %s ended unexpectedly: insert the card again, and try again", p.cfg.Module)
}

// stop waits briefly for the worker to exit: even a killed one can be stuck in a driver.
func (p *process) stop() {
	p.pipe.Close()
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		err := p.cmd.Wait()
		if p.broken {
			p.cfg.Log.Warn("the process for the card readers did not answer", "module", p.cfg.Module, "end", err)
		}
	}()

	select {
	case <-gone:
	case <-time.After(exitTimeout):
		p.cmd.Process.Kill()
	}
}
