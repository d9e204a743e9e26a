// Keyferry-hsm-worker holds one PKCS#11 module for keyferry, which starts it. It is "keyferry hsm-worker" without the rest of that program.
package main

import (
	"fmt"
	"os"

	"github.com/keyferry/keyferry/hsm/worker"
)

func main() {
	os.WriteFile("/proc/self/comm", []byte("hsm-worker"), 0) // top would show the number of the descriptor that it was started from
	if err := worker.Main(); err != nil {
		fmt.Fprintln(os.Stderr, "keyferry-hsm-worker:", err)
		os.Exit(1)
	}
}
