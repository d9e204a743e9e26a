// Package errs gives errors a message for users, and marks the failures that are expected in operation.
package errs

import (
	"errors"
	"fmt"
)

// The kinds of expected failure. Users see the message of an error that has one, so it must name the step and its object.
var (
	ErrUnavailable = errors.New("unavailable") // something that the action needs is closed, stopped or changing
	ErrNoAnswer    = errors.New("no answer")   // another machine may have got a request
)

// An Explained error has its own message, and keeps its cause for errors.Is.
type Explained struct {
	text  string
	cause error
}

func (e Explained) Error() string { return e.text }
func (e Explained) Unwrap() error { return e.cause }

// Explain replaces the message of cause.
func Explain(cause error, format string, args ...any) error {
	return Explained{fmt.Sprintf(format, args...), cause}
}

// Mark is like fmt.Errorf, for an error that also matches kind.
func Mark(kind error, format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	return Explained{err.Error(), errors.Join(kind, err)}
}
