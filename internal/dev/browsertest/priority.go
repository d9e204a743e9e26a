// Package browsertest helps tests that start a browser.
package browsertest

import (
	"os/exec"
	"slices"
	"syscall"
)

// KeepPriority changes a command so that it cannot raise its priority and ends with the test process. As root, Chromium runs at
// nice -8, and nodes on the same machine then miss their deadlines. It is meant for chromedp.ModifyCmdFunc.
func KeepPriority(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	drop := []string{"--bounding-set=-sys_nice", "--inh-caps=-sys_nice"}
	try := exec.Command("setpriv", append(drop, "true")...)
	if try.Run() != nil { // only root may drop the capability, and only root has it
		return
	}
	cmd.Path, cmd.Args = try.Path, slices.Concat([]string{"setpriv"}, drop, []string{cmd.Path}, cmd.Args[1:])
}
