package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
)

const workerProgram = "usr/bin/keyferry-hsm-worker"

const workerNode = `name = "node1"
data_dir = "%[1]s/data"
socket = "%[1]s/socket"
codes_dir = "%[1]s/codes"
peer = { listen = "127.0.0.1:%[2]d", address = "127.0.0.1:%[2]d" }
webconf = { listen = "127.0.0.1:%[3]d", url = "https://127.0.0.1:%[3]d" }
module = [{ name = "soft", path = %[4]q, env = { SOFTHSM2_CONF = "%[1]s/softhsm2.conf" } }]
`

// TestWorkerProgram replaces the worker's file under a running daemon, as an upgrade does.
func TestWorkerProgram(t *testing.T) {
	t.Parallel()
	b := thePackage(t)
	testenv.Large(t)
	dir := tree(t.TempDir())
	port := hsmtest.Ports(t, 2)
	self := dir.path("keyferry")
	own := dir.path("keyferry-hsm-worker")
	config := dir.path("keyferry.toml")
	run(t, ".", "install", b.root.path(program), b.root.path(workerProgram), string(dir))
	must(t, os.WriteFile(config, fmt.Appendf(nil, workerNode, dir, port, port+1, hsmtest.SoftHSM(t, string(dir)).Path), 0o600))

	keyferry := func(args ...string) string {
		out, _ := exec.Command(self, append(args, "--socket", dir.path("socket"))...).CombinedOutput() // the callers check the text
		return string(out)
	}

	serve := func() (stop func()) {
		log, err := os.Create(dir.path("log"))
		must(t, err)
		defer log.Close()

		cmd := exec.Command(self, "serve", "--config", config)
		// neither may be searched
		cmd.Stderr = log
		cmd.Dir = b.root.path("usr/bin")
		cmd.Env = []string{"PATH=" + b.root.path("usr/bin")}
		must(t, cmd.Start())
		stop = func() {
			cmd.Process.Signal(syscall.SIGTERM)
			cmd.Wait()
		}
		t.Cleanup(stop)
		await.Until(t, 2*time.Minute, "the daemon runs", func() bool { return strings.Contains(read(t, log.Name()), "keyferry is running") })
		return stop
	}

	// next waits until a new worker has opened the module. Its name is "exe" unless it runs the code of the worker program.
	pid := 0
	next := func(path, name string) {
		t.Helper()
		old := pid
		await.Until(t, 2*time.Minute, "a new worker runs from "+path, func() bool {
			_, after, _ := strings.Cut(keyferry("hsm", "-o", "json"), `"worker_pid":`)
			fmt.Sscanf(after, "%d", &pid)
			cmdline, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/cmdline")) // empty if it has ended
			comm, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/comm"))
			return pid != old && string(cmdline)+string(comm) == path+"\x00hsm-worker\x00"+name+"\n"
		})
	}

	contains(t, keyferry("serve", "--check", "--config", config), "modules run in "+own+"\n")
	stop := serve()
	run(t, "/", self, "init", "--socket", dir.path("socket"))
	next(own, "hsm-worker")
	contains(t, read(t, dir.path("log")), "program="+own+"\n")

	run(t, ".", "install", "/bin/false", own+".new")
	must(t, os.Rename(own+".new", own))
	must(t, syscall.Kill(pid, syscall.SIGKILL))
	next(own, "hsm-worker")

	stop()
	serve()
	next("/proc/self/exe", "exe")
	contains(t, read(t, dir.path("log")), "program="+self+"\n", own+" is from another build")
	must(t, os.Remove(own))
	contains(t, keyferry("serve", "--check", "--config", config), "modules run in "+self+", because", own+": no such file")
}
