package base

import (
	"errors"
	"fmt"
)

// Exit statuses.
const (
	ExitFailed = 1
	ExitUsage  = 2
	ExitNo     = 3
)

// ExitStatuses explains the exit statuses in the help.
const ExitStatuses = `  0  the command has done what it was asked to
  1  it has failed, was refused, or waits for approval
  2  a command, argument or flag is wrong or missing, and nothing was done
  3  it has checked something, and the answer is no`

// An exitError is an error with an exit status of its own.
type exitError struct {
	status int
	error
}

func (e *exitError) Unwrap() error { return e.error }

// WithStatus returns an error that ends the program with an exit status.
func WithStatus(status int, err error) error { return &exitError{status, err} }

// UsageError returns the error for a wrong or missing command, argument or flag.
func UsageError(format string, args ...any) error {
	return WithStatus(ExitUsage, fmt.Errorf(format, args...))
}

// ExitStatus returns the status with which an error ends the program.
func ExitStatus(err error) int {
	if e, ok := errors.AsType[*exitError](err); ok {
		return e.status
	}
	return ExitFailed
}
