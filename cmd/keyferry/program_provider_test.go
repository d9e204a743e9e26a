package main

import (
	"crypto/tls"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// TestServersWithProvider has HAProxy serve TLS and BIND sign a zone through pkcs11-provider, while nodes fail. Both use jemalloc.
func TestServersWithProvider(t *testing.T) {
	needServers(t)
	d, m := startWithClient(t)
	m.write(t, "provider.cnf", m.block(t, "pkcs11-module-path"))
	haproxy := m.startHAProxy(t)
	bind := m.startBIND(t)
	haproxy(t)
	if status := m.output(t, m.command(m.program, "status", "--dir", m.file("state"))); strings.Contains(status, "CKR_") {
		t.Errorf("the status has failures of healthy programs:\n%s", status)
	}
	d.harass(t, m, func(t *testing.T, _ string) {
		haproxy(t)
		bind(t)
	})
}

// startHAProxy returns a function that makes handshakes before and after a reload.
func (m *machine) startHAProxy(t *testing.T) func(*testing.T) {
	m.recipe(t, "--keypairgen")
	m.run13(t, "env", "OPENSSL_CONF=provider.cnf", "sh", "-ec", m.block(t, "openssl req")+m.block(t, "web.pem.key"))
	address := fmt.Sprint("127.0.0.1:", hsmtest.Ports(t, 1))
	frontend := strings.NewReplacer(":443", address, "/etc/haproxy", m.dir).Replace(m.block(t, "ssl crt"))
	m.write(t, "haproxy.cfg", "global\nmaxconn 50\nfrontend web\nmode http\ntimeout client 1m\n"+frontend+"\n")
	haproxy := m.startServer(t, debian13("env", "OPENSSL_CONF=provider.cnf", "haproxy", "-W", "-f", "haproxy.cfg")...)
	awaitListener(t, "tcp", address)

	cleanExits := func() int { return strings.Count(string(noError(os.ReadFile(haproxy.log))), "exited with code 0") }
	return func(t *testing.T) {
		shakeHands(t, address, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256)
		before := cleanExits()
		haproxy.cmd.Process.Signal(syscall.SIGUSR2)
		await.Until(t, time.Minute, "the former worker of HAProxy exits", func() bool { return cleanExits() > before })
		shakeHands(t, address, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256)
	}
}

// startBIND has BIND create its key. It returns a function that adds a record, and verifies the zone that BIND serves.
func (m *machine) startBIND(t *testing.T) func(*testing.T) {
	port := fmt.Sprint(hsmtest.Ports(t, 1))
	m.write(t, "example.com.zone", "$TTL 60\n@ SOA ns admin 1 60 60 60 60\n@ NS ns\nns A 127.0.0.1\n")

	// With these settings, BIND contacts no other server.
	m.write(t, "named.conf", fmt.Sprintf(`controls {}; options { listen-on port %s { 127.0.0.1; }; listen-on-v6 { none; };
recursion no; dnssec-validation no; notify no; pid-file none; session-keyfile none; allow-update { any; }; allow-transfer { any; }; };`, port)+
		strings.NewReplacer("type primary;", "type primary; checkds no;", "/var/lib/bind", m.dir).Replace(m.block(t, "key-store")))
	named := m.startServer(t, debian13("env", "OPENSSL_CONF=provider.cnf", "named", "-g", "-c", m.file("named.conf"))...)
	t.Cleanup(func() {
		named.stop()
		if !named.cmd.ProcessState.Success() {
			t.Errorf("BIND has ended with %v", named.cmd.ProcessState)
		}
	})

	awaitListener(t, "tcp", "127.0.0.1:"+port)
	awaitSigned := func(t *testing.T, name string) {
		await.Until(t, time.Minute, "BIND serves a valid zone with "+name, func() bool {
			zone := m.run13(t, "dig", "@127.0.0.1", "-p", port, "example.com", "AXFR")
			m.write(t, "served.zone", zone)
			return strings.Contains(zone, name) && m.command13("dnssec-verify", "-z", "-o", "example.com", "served.zone").Run() == nil
		})
	}

	awaitSigned(t, "ns.example.com.")
	if keys := m.tool(t, "--list-objects", "--type", "privkey"); !strings.Contains(keys, "example.com") {
		t.Fatalf("BIND's key is not on the token:\n%s", keys)
	}

	records := 0
	return func(t *testing.T) {
		records++
		name := fmt.Sprintf("host%d.example.com.", records)
		m.write(t, "update", fmt.Sprintf("server 127.0.0.1 %s\nzone example.com\nadd %s 60 A 192.0.2.1\nsend\n", port, name))
		m.run13(t, "nsupdate", "-v", "update")
		awaitSigned(t, name)
	}
}
