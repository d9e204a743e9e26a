// Package browsertest helps tests that start a browser.
package browsertest

import (
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/chromedp/chromedp"
)

// unused are features of Chromium that cost processor time and that no test needs.
var unused = []string{
	"Translate", "BlinkGenPropertyTrees", // the defaults of chromedp, which this list replaces
	"BackForwardCache", "RenderDocument", "SpareRendererForSitePerProcess", // a new frame or process for each page
}

// Program is Chromium without its own user interface, which saves a third of its processor time.
const Program = "chromium-headless-shell"

// Options starts the Chromium at a path, with its profile in a directory.
func Options(path, profile string, more ...chromedp.ExecAllocatorOption) []chromedp.ExecAllocatorOption {
	return slices.Concat(chromedp.DefaultExecAllocatorOptions[:], []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(path), chromedp.UserDataDir(profile), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.ModifyCmdFunc(KeepPriority),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-features", strings.Join(unused, ",")),
		chromedp.Env("FONTCONFIG_USE_MMAP=0"), // Chromium has crashed while reading a font cache that seemed to be unmapped
		// axe creates much garbage. It is loaded again for each page, so the last tier of optimization costs more than it saves.
		chromedp.Flag("js-flags", "--min-semi-space-size=64 --no-opt"),
	}, more)
}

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
