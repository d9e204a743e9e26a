package hsmtest

import (
	_ "embed"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/testenv"
)

//go:embed testdata/p11kit.c
var p11KitSource []byte

var p11KitLibrary = sync.OnceValues(func() ([]byte, error) { return compile(p11KitSource, "-l:p11-kit-proxy.so") })

// P11KitProxy puts modules behind p11-kit-proxy.so, with a configuration of its own in dir. Other programs can load the result
// with its Env, too. For an empty SoftHSM, in which Keyferry can create tokens:
//
//	P11KitProxy(t, dir, SoftHSM(t, dir))
func P11KitProxy(t testing.TB, dir string, behind ...hsm.Config) hsm.Config {
	t.Helper()
	p11KitFile(t, "p11-kit-proxy.so")
	Tool(t, "gcc")
	library, err := p11KitLibrary()
	must(t, err)

	dir = filepath.Join(dir, "p11-kit")
	cfg := hsm.Config{Name: "p11-kit", Path: filepath.Join(dir, "proxy.so"), Env: map[string]string{"P11KIT_DIR": dir}, Lock: filepath.Join(dir, "lock")}
	must(t, os.MkdirAll(filepath.Join(dir, "modules"), 0o700))
	must(t, os.WriteFile(cfg.Path, library, 0o700))

	for i, module := range behind {
		text := "module: " + module.Path + "\ncritical: yes\n"
		if module.InitArgs != "" {
			text += "x-init-reserved: " + module.InitArgs + "\n"
		}
		must(t, os.WriteFile(filepath.Join(dir, "modules", fmt.Sprintf("%d.module", i)), []byte(text), 0o600))
		maps.Copy(cfg.Env, module.Env)
	}
	return cfg
}

// P11KitServer serves the tokens of a module with "p11-kit server" until the test ends, and returns how to run p11-kit-client.so.
// The tokens must exist already.
func P11KitServer(t testing.TB, behind hsm.Config) hsm.Config {
	t.Helper()
	client := p11KitFile(t, "pkcs11/p11-kit-client.so")
	dir, err := os.MkdirTemp("", "p11-kit") // the name of a test can be too long for the path of a socket
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })

	socket := filepath.Join(dir, "socket")
	server := exec.Command(Tool(t, "p11-kit"), "server", "--foreground", "--name", socket, "--provider", behind.Path, "pkcs11:")
	serve(t, server, behind.Env, "unix", socket)
	return hsm.Config{Name: "p11-kit-client", Path: client, Env: map[string]string{"P11_KIT_SERVER_ADDRESS": "unix:path=" + socket},
		Lock: filepath.Join(dir, "lock")}
}

// P11KitRemote returns how to run p11-kit-client.so so that it starts "p11-kit remote" for a module. Unlike the server, that passes
// on the module's own name.
func P11KitRemote(t testing.TB, behind hsm.Config) hsm.Config {
	t.Helper()
	cfg := hsm.Config{Name: "p11-kit-client", Path: p11KitFile(t, "pkcs11/p11-kit-client.so"), Env: map[string]string{}, Lock: behind.Lock}
	maps.Copy(cfg.Env, behind.Env)
	cfg.Env["P11_KIT_SERVER_ADDRESS"] = "|" + Tool(t, "p11-kit") + " remote " + behind.Path
	return cfg
}

// PKCS11Proxy serves a module with the daemon of pkcs11-proxy until the test ends, and returns how to run its client. The tokens
// must exist already. restart kills the daemon, and starts another. It needs `make test-devices`.
func PKCS11Proxy(t testing.TB, behind hsm.Config) (cfg hsm.Config, restart func()) {
	t.Helper()
	client := findNewer(t, "pkcs11-proxy", "usr/lib/libpkcs11-proxy.so.0")
	command := slices.Concat(loader(t), []string{findNewer(t, "pkcs11-proxy", "usr/bin/pkcs11-daemon"), behind.Path})
	address := fmt.Sprintf("127.0.0.1:%d", Ports(t, 1))

	env := map[string]string{"PKCS11_DAEMON_SOCKET": "tcp://" + address}
	maps.Copy(env, behind.Env)
	stop := serve(t, exec.Command(command[0], command[1:]...), env, "tcp", address)
	restart = func() {
		stop()
		stop = serve(t, exec.Command(command[0], command[1:]...), env, "tcp", address)
	}

	cfg = hsm.Config{Name: "pkcs11-proxy", Path: client, Env: loaderEnv(loader(t)), Lock: filepath.Join(t.TempDir(), "lock")}
	cfg.Env["PKCS11_PROXY_SOCKET"] = "tcp://" + address
	return cfg, restart
}

// p11KitFile finds a library of p11-kit, which make test does not install.
func p11KitFile(t testing.TB, name string) string {
	t.Helper()
	testenv.Extended(t)
	return library(t, name+" (Debian package p11-kit-modules)", "/usr/lib/x86_64-linux-gnu/"+name, "/usr/lib/aarch64-linux-gnu/"+name, "/usr/lib64/"+name)
}

// serve runs a server and its children until the test ends, and waits until it accepts connections.
func serve(t testing.TB, server *exec.Cmd, env map[string]string, network, address string) (stop func()) {
	t.Helper()
	server.Env = os.Environ()
	for name, value := range env {
		server.Env = append(server.Env, name+"="+value)
	}
	server.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, server.Start())
	stop = sync.OnceFunc(func() {
		syscall.Kill(-server.Process.Pid, syscall.SIGKILL)
		server.Wait()
	})
	t.Cleanup(stop)

	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		conn, err := net.Dial(network, address)
		if err == nil {
			conn.Close()
			return stop
		}
		if time.Now().After(end) {
			t.Fatalf("%s does not listen: %v", server.Path, err)
		}
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
