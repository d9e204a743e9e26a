// Keyferry keeps the keys of a cluster of HSMs the same on every node. This program is all of it: the
// daemon of a node, the command line, a demo, and without keyferry-hsm-worker also the child process that holds a PKCS#11 module.
//
// This package has the table of commands, and what is applied to all of them: help, aliases, completion and checks of their usage.
// The commands are in one package for each feature, such as internal/slotcmd, and share internal/base.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
)

func main() {
	if err := newApp(os.Stdin, os.Stdout, os.Stderr).run(context.Background(), os.Args[1:]); err != nil {
		exit(err)
	}
}

// exit ends the program with an error, which may repeat an argument that is an API token.
func exit(err error) {
	fmt.Fprintln(os.Stderr, "keyferry:", authn.Redact(err.Error()))
	os.Exit(base.ExitStatus(err))
}
