// Keyferry-hsm-worker holds one PKCS#11 module for keyferry, which starts it. It is "keyferry hsm-worker" without the rest of that program.
package main

import (
	"fmt"
	"os"

	"github.com/keyferry/keyferry/hsm/worker"
)

func main() {
	// keyferry starts this program as /proc/self/fd/N, so the kernel names the process N. Set a name that makes sense in top.
	os.WriteFile("/proc/self/comm", []byte("hsm-worker"), 0)
	if err := worker.Main(); err != nil {
		fmt.Fprintln(os.Stderr, "keyferry-hsm-worker:", err)
		os.Exit(1)
	}
}
