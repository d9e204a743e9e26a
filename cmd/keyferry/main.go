// Keyferry keeps the keys of a cluster of HSMs the same on every node. This program is all of it: the
// daemon of a node, the child process that holds its PKCS#11 module, the command line, and a demo.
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

// exit ends the program with an error, which may repeat an argument that is a token.
func exit(err error) {
	fmt.Fprintln(os.Stderr, "keyferry:", authn.Redact(err.Error()))
	os.Exit(exitStatus(err))
}

// An exitError is an error with an exit status of its own.
type exitError struct {
	status int
	error
}

func exitStatus(err error) int {
	if e, ok := errors.AsType[*exitError](err); ok {
		return e.status
	}
	return 1
}
