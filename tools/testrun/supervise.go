package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timeLine ends the output of each test program.
const timeLine = "processor time: %f s, calibration: %f s\n"

// supervise runs a test program, and adopts its orphans. So their time counts, and none can outlast it by more than grace.
func supervise(out io.Writer, command []string, grace time.Duration) error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("adopting orphans: %w", err)
	}

	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGHUP)
	defer signal.Stop(signals)

	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}

	ended := make(chan error)
	go reap(cmd.Process.Pid, ended)
	var failures []error
	var overdue <-chan time.Time

	calibration := calibrate()
	samples := 1.0
	for {
		select {
		case <-time.After(10 * time.Second): // the speed of a shared machine changes
			calibration += calibrate()
			samples++
		case s := <-signals:
			cmd.Process.Signal(s)
			grace = 0
		case <-overdue:
			failures = append(failures, killChildren()...)
			overdue = time.After(time.Second) // their children are adopted next
		case err, more := <-ended:
			if !more {
				fmt.Fprintf(out, "\n"+timeLine, processorTime(unix.RUSAGE_CHILDREN), calibration/samples)
				return errors.Join(failures...)
			}
			failures = append(failures, err)
			overdue = time.After(grace)
		}
	}
}

// reap waits for all children. It sends the result of the test program, and closes the channel after the last child.
func reap(program int, ended chan<- error) {
	defer close(ended)
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, 0, nil); {
		case errors.Is(err, syscall.ECHILD):
			return
		case pid != program:
		case status.Signaled():
			ended <- fmt.Errorf("signal: %v", status.Signal())
		case status.ExitStatus() != 0:
			ended <- fmt.Errorf("exit status %d", status.ExitStatus())
		default:
			ended <- nil
		}
	}
}

// killChildren returns an error for each child that it has killed.
func killChildren() (left []error) {
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		status, _ := os.ReadFile(dir + "/status") // it may have ended
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil || !bytes.Contains(status, fmt.Appendf(nil, "\nPPid:\t%d\n", os.Getpid())) {
			continue
		}
		command, _ := os.ReadFile(dir + "/cmdline")
		syscall.Kill(pid, syscall.SIGKILL)
		left = append(left, fmt.Errorf("a test left this process behind: %.300s", strings.ReplaceAll(string(command), "\x00", " ")))
	}
	return left
}
