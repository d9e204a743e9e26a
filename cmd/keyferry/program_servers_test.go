package main

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// TestServers has Apache serve TLS and Knot sign a zone, while nodes fail.
func TestServers(t *testing.T) {
	needServers(t)
	d, m := startWithClient(t)
	apache := m.startApache(t)
	knot := m.startKnot(t)
	d.harass(t, m, func(t *testing.T, _ string) {
		apache(t)
		knot(t)
	})
}

func needServers(t *testing.T) {
	if os.Getenv("KEYFERRY_SERVERS") == "" {
		t.Skip("needs Apache, Knot and programs of Debian 13: run make test-servers")
	}
}

// debian13 returns the command line for a program of Debian 13, which make test-servers has unpacked.
func debian13(name string, args ...string) []string {
	return append([]string{noError(filepath.Abs("../../.ci/within")), os.Getenv("KEYFERRY_SERVERS"), name}, args...)
}

// command13 prepares a program of Debian 13, which finds the module through p11-kit.
func (m *machine) command13(name string, args ...string) *exec.Cmd {
	return m.command("env", append([]string{"OPENSSL_CONF=" + os.DevNull, "PKCS11_MODULE_PATH=" + m.Module}, debian13(name, args...)...)...)
}

func (m *machine) run13(t *testing.T, name string, args ...string) string {
	t.Helper()
	return m.output(t, m.command13(name, args...))
}

// startServer starts a program with the environment of the machine, without the PIN.
func (m *machine) startServer(t *testing.T, command ...string) *daemonProcess {
	return startCommand(t, "env", append([]string{"--chdir", m.dir, "KEYFERRY_CLIENT_SOCKET=" + m.Env["KEYFERRY_CLIENT_SOCKET"]}, command...)...)
}

// shakeHands connects with TLS 1.3, and with TLS 1.2 for each suite. That verifies a signature of the server's key.
func shakeHands(t *testing.T, address string, suites ...uint16) {
	t.Helper()
	configs := []*tls.Config{{MinVersion: tls.VersionTLS13}}
	for _, suite := range suites {
		configs = append(configs, &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}})
	}

	for _, config := range configs {
		config.InsecureSkipVerify = true
		config.CurvePreferences = []tls.CurveID{tls.CurveP256}
		c, err := tls.Dial("tcp", address, config)
		if err != nil {
			t.Fatalf("a handshake with the suites %x: %v", config.CipherSuites, err)
		}
		c.Close()
	}
}

// startApache returns a function that makes handshakes before and after a graceful restart.
func (m *machine) startApache(t *testing.T) func(*testing.T) {
	m.recipe(t, "--keypairgen")
	m.recipe(t, "-keyform engine")
	address := fmt.Sprint("127.0.0.1:", hsmtest.Ports(t, 1))
	config := fmt.Sprintf("ServerName localhost\nListen %s\nPidFile apache.pid\nErrorLog apache.log\nUser nobody\nGroup nogroup\n", address)
	for _, module := range []string{"mpm_event", "authz_core", "ssl"} {
		config += fmt.Sprintf("LoadModule %s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", module)
	}

	m.write(t, "apache.conf", config+m.block(t, "SSLCertificateKeyFile"))
	log := func() string { text, _ := os.ReadFile(m.file("apache.log")); return string(text) }
	t.Cleanup(func() { t.Log(log()) })

	// NO_DETACH gives Apache its own process group, which it signals when it stops.
	apache := m.startServer(t, "OPENSSL_CONF="+m.file("openssl.cnf"), "/usr/sbin/apache2", "-d", m.dir, "-f", "apache.conf", "-D", "NO_DETACH")
	starts := func() int { return strings.Count(log(), "resuming normal operations") }
	await.Until(t, time.Minute, "Apache starts", func() bool { return starts() > 0 })
	return func(t *testing.T) {
		shakeHands(t, address, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256)
		before := starts()
		apache.cmd.Process.Signal(syscall.SIGUSR1)
		await.Until(t, time.Minute, "Apache restarts", func() bool { return starts() > before })
		shakeHands(t, address, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256)
	}
}

// startKnot has Knot create its keys. It returns a function that adds a record, and verifies the signed zone.
func (m *machine) startKnot(t *testing.T) func(*testing.T) {
	m.write(t, "example.com.zone", "example.com. 60 SOA ns.example.net. admin.example.net. 1 60 60 60 60\nexample.com. 60 NS ns.example.net.\n")
	m.write(t, "knot.conf", fmt.Sprintf("server:\n  rundir: %s\ndatabase:\n  storage: %[1]s\ntemplate:\n  - id: default\n    storage: %[1]s\n%s",
		m.dir, m.block(t, "keystore:")))
	m.startServer(t, "/usr/sbin/knotd", "--config", "knot.conf")
	zone := func() string { return string(noError(os.ReadFile(m.file("example.com.zone")))) }
	await.Until(t, time.Minute, "Knot signs the zone", func() bool { return strings.Contains(zone(), "RRSIG") })

	records := 0
	return func(t *testing.T) {
		records++
		name := fmt.Sprintf("host%d.example.com.", records)
		for _, command := range []string{"zone-begin example.com", "zone-set example.com " + name + " 60 A 192.0.2.1", "zone-commit example.com"} {
			m.output(t, m.command("/usr/sbin/knotc", append([]string{"--config", "knot.conf"}, strings.Fields(command)...)...))
		}
		await.Until(t, time.Minute, "Knot writes the zone", func() bool { return strings.Contains(zone(), name) })
		m.run(t, "kzonecheck", "--dnssec", "on", "example.com.zone")
	}
}

// javaServer surrounds the code of the guide.
const javaServer = `import java.net.*;
import java.nio.file.*;
import java.security.*;
import javax.net.ssl.*;

class Server {
    public static void main(String[] args) throws Exception {
        %s
        ServerSocket server = tls.getServerSocketFactory().createServerSocket(%d, 5, InetAddress.getLoopbackAddress());
        while (true) {
            try (Socket s = server.accept()) {
                s.getInputStream().read();
            } catch (Exception e) {
                System.err.println(e + ", " + e.getCause());
            }
        }
    }
}`

// startJavaServers starts one with the token as its last provider, and one with it as the first. They use the RSA key of keytool,
// and the EC key of nginx. It returns a function that makes handshakes.
func (m *machine) startJavaServers(t *testing.T) func(*testing.T) {
	m.tool(t, "--write-object", "web.pem", "--type", "cert", "--id", "10", "--label", "web")
	m.write(t, "keyferry-tls.cfg", m.block(t, "enabledMechanisms"))
	var addresses []string
	for _, position := range []string{"addProvider(token)", "insertProviderAt(token, 1)"} {
		port := hsmtest.Ports(t, 1)
		source := fmt.Sprint("Server", port, ".java")
		m.write(t, source, fmt.Sprintf(javaServer, strings.Replace(m.block(t, "addProvider(token)"), "addProvider(token)", position, 1), port))
		m.startServer(t, hsmtest.Tool(t, "java"), "-XX:TieredStopAtLevel=1", source)
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", port))
	}

	for _, address := range addresses {
		await.Until(t, 3*time.Minute, "Java compiles and starts the server", func() bool {
			c, err := net.Dial("tcp", address)
			return err == nil && c.Close() == nil
		})
	}

	return func(t *testing.T) {
		for _, address := range addresses {
			shakeHands(t, address, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384)
		}
	}
}
