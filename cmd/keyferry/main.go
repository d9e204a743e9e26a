// Keyferry keeps the keys of a cluster of HSMs the same on every node. This program is all of it: the
// daemon of a node, the command line, a demo, and without keyferry-hsm-worker also the child process that holds a PKCS#11 module.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/keyferry/keyferry/internal/web/authn"
)

func main() {
	if err := newApp(os.Stdin, os.Stdout, os.Stderr).run(context.Background(), os.Args[1:]); err != nil {
		exit(err)
	}
}

// exit ends the program with an error, which may repeat an argument that is an API token.
func exit(err error) {
	fmt.Fprintln(os.Stderr, "keyferry:", authn.Redact(err.Error()))
	os.Exit(exitStatus(err))
}

// Exit statuses.
const (
	exitFailed = 1
	exitUsage  = 2
	exitNo     = 3
)

const exitStatuses = `  0  the command has done what it was asked to
  1  it has failed, was refused, or waits for approval
  2  a command, argument or flag is wrong or missing, and nothing was done
  3  it has checked something, and the answer is no`

// An exitError is an error with an exit status of its own.
type exitError struct {
	status int
	error
}

func usageError(format string, args ...any) error {
	return &exitError{exitUsage, fmt.Errorf(format, args...)}
}

func exitStatus(err error) int {
	if e, ok := errors.AsType[*exitError](err); ok {
		return e.status
	}
	return exitFailed
}
