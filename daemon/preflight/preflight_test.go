package preflight

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/daemon/systemd"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/store"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == ChildCommand {
		if err := Child(context.Background(), os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	hsmtest.Main(m)
}

// A testNode has a configuration that passes, in dir. Its files belong to the user of the test, or to nobody if that is root.
type testNode struct {
	*testing.T
	dir, path, codes string
	port             int               // for other nodes; the next two are free, too
	text             map[string]string // of the file, by section
}

func newNode(t *testing.T) *testNode {
	n := &testNode{T: t, port: hsmtest.Ports(t, 3)}
	n.dir, n.codes = n.tempDir("/tmp"), n.tempDir("/dev/shm") // other users cannot enter t.TempDir
	n.path = n.dir + "/keyferry.toml"
	soft := hsmtest.SoftHSM(t, n.dir)
	n.must(os.Mkdir(n.dir+"/data", 0o700))
	n.must(os.Mkdir(n.dir+"/restart.d", 0o755))
	n.text = map[string]string{
		"name": `name = "node1"`, "data_dir": `data_dir = "DIR/data"`, "socket": `socket = "DIR/run/k.sock"`, "restart_dir": `restart_dir = "DIR/restart.d"`,
		"codes_dir": fmt.Sprintf("codes_dir = %q", n.codes+"/codes"),
		"[peer]":    fmt.Sprintf("[peer]\nlisten = \"127.0.0.1:%d\"", n.port),
		"[webconf]": fmt.Sprintf("[webconf]\nlisten = \"127.0.0.1:%d\"", n.port+1),
		"[module]":  fmt.Sprintf("[[module]]\nname = \"soft\"\npath = %q\nenv = { SOFTHSM2_CONF = \"DIR/softhsm2.conf\" }", soft.Path),
	}
	return n
}

func (n *testNode) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *testNode) tempDir(in string) string {
	dir, err := os.MkdirTemp(in, "keyferry-check-")
	n.must(err)
	n.Cleanup(func() {
		walk(dir, func(path string) { os.Chmod(path, 0o700) })
		os.RemoveAll(dir)
	})
	return dir
}

func walk(dir string, visit func(path string)) {
	filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { visit(path); return nil })
}

func (n *testNode) write(name, text string, mode fs.FileMode) {
	n.Helper()
	path := filepath.Join(n.dir, name)
	n.must(os.MkdirAll(filepath.Dir(path), 0o755))
	n.must(os.WriteFile(path, []byte(text), 0o600))
	n.must(os.Chmod(path, mode))
}

// save writes the configuration, and gives all files to the user of the daemon.
func (n *testNode) save() {
	var keys, sections string
	for name, text := range n.text {
		if name[0] == '[' {
			sections += text + "\n"
		} else {
			keys += text + "\n"
		}
	}

	n.write("keyferry.toml", strings.ReplaceAll(keys+sections, "DIR", n.dir), 0o640)
	if os.Getuid() == 0 {
		for _, dir := range []string{n.dir, n.codes} {
			walk(dir, func(path string) { n.must(os.Lchown(path, testenv.Nobody, testenv.Nobody)) })
		}
	}
}

func (n *testNode) check() Report {
	n.Helper()
	r, err := Check(n.Context(), n.path, func(context.Context, string) Daemon { return Daemon{} })
	n.must(err)
	return r
}

// lines are findings as "result subject: text: remedy".
func (n *testNode) lines(findings []Finding) string {
	var b strings.Builder
	for _, f := range findings {
		fmt.Fprintf(&b, "%s %s: %s: %s\n", f.Result, f.Subject, f.Text, f.Remedy)
	}
	return strings.ReplaceAll(b.String(), n.dir, "DIR")
}

// expect requires a finding that has the parts of want, which are separated by "...". A subject that fails must not also be ok.
func (n *testNode) expect(findings []Finding, want string) {
	n.Helper()
	all := n.lines(findings)
	parts := strings.Split(want, "...")
	found := slices.ContainsFunc(strings.Split(all, "\n"), func(line string) bool {
		return strings.HasPrefix(line, parts[0]) && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
	})
	subject, _, _ := strings.Cut(parts[0], ":")
	if subject, failed := strings.CutPrefix(subject, "failed "); !found || (failed && strings.Contains(all, "ok "+subject+":")) {
		n.Errorf("want %q, got:\n%s", want, all)
	}
}

// snapshot describes all files of the node.
func (n *testNode) snapshot() (list []string) {
	for _, dir := range []string{n.dir, n.codes} {
		walk(dir, func(path string) {
			info, err := os.Lstat(path)
			n.must(err)
			list = append(list, fmt.Sprint(path, info.Mode(), info.Size(), info.ModTime()))
		})
	}
	return list
}

// certificate returns a self-signed certificate for 127.0.0.1 or another address, with its key.
func (n *testNode) certificate(ip string, left time.Duration) string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	n.must(err)
	template := &x509.Certificate{NotBefore: time.Now().Add(-90 * 24 * time.Hour), NotAfter: time.Now().Add(left), IPAddresses: []net.IP{net.ParseIP(ip)}}
	template.Subject.CommonName = "console"
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	n.must(err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	n.must(err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

func (n *testNode) console(ip string, left time.Duration) {
	n.write("console.pem", n.certificate(ip, left), 0o600)
	n.text["[webconf]"] += "\ncertificate = \"DIR/console.pem\""
}

// TestGoodNode: nothing fails, nothing is created, and no server is contacted.
func TestGoodNode(t *testing.T) {
	n := newNode(t)
	server, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	n.must(err)
	defer server.Close()

	n.console("127.0.0.1", 60*24*time.Hour)
	n.write("ca.pem", strings.SplitAfter(n.certificate("127.0.0.1", time.Hour), "END CERTIFICATE-----\n")[0], 0o644)
	n.write("secret", "a secret of twenty characters\n", 0o600)
	n.write("s3", "[default]\naws_access_key_id = a\naws_secret_access_key = b\n", 0o600)
	n.write("restart.d/app", "#!/bin/sh\n", 0o755)
	n.write("nas/old", "", 0o600)
	n.text["[more]"] = strings.ReplaceAll(fmt.Sprintf(`
		[metrics]
		listen = "127.0.0.1:%d"
		token_file = "DIR/secret"
		[syslog]
		address = "SERVER"
		ca_file = "DIR/ca.pem"
		[[backup]]
		name = "nas"
		directory = "DIR/nas"
		[[backup]]
		name = "s3"
		s3 = "https://SERVER/bucket"
		credentials_file = "DIR/s3"
		[[notify]]
		name = "hook"
		url = "https://SERVER/"
		token_file = "DIR/secret"`, n.port+2), "SERVER", server.Addr().String())
	n.save()
	before := n.snapshot()

	r := n.check()
	for _, want := range []string{
		"ok configuration:", "ok data_dir:", "ok socket:", "ok module soft: SoftHSM 2...tokens: 0, empty slots: 1",
		"ok peer.listen:", "ok webconf.listen:", "ok metrics.listen:",
		"ok codes_dir:", "ok restart_dir:...can run: 1", "ok backup nas:", "ok metrics.token_file:", "ok webconf.certificate:",
		"warning peer.address:...only from this machine",
		"unchecked backup s3:...keyferry backup test", "unchecked notify hook:", "unchecked syslog:",
	} {
		n.expect(r.Findings, want)
	}

	if text := n.lines(r.Findings); r.Count(Failed) > 0 || strings.Contains(text, "twenty") {
		t.Error(text)
	}
	if os.Getuid() == 0 && !strings.HasPrefix(r.CheckedAs, "nobody (the owner of") {
		t.Errorf("checked as %s", r.CheckedAs)
	}
	if after := n.snapshot(); !slices.Equal(before, after) {
		t.Errorf("before:\n%s\nafter:\n%s", strings.Join(before, "\n"), strings.Join(after, "\n"))
	}

	server.SetDeadline(time.Now().Add(10 * time.Millisecond))
	if conn, err := server.Accept(); err == nil {
		conn.Close()
		t.Error("the server was contacted")
	}
}

// TestFaults runs as root in a child of the user nobody, so it also shows that root's own permissions do not count.
func TestFaults(t *testing.T) {
	closed := func(name string) func(*testNode) {
		return func(n *testNode) { n.must(os.Chmod(filepath.Join(n.dir, name), 0)) }
	}

	file := func(name string, mode fs.FileMode, section string) func(*testNode) {
		return func(n *testNode) {
			n.write(name, "short\n", mode)
			n.text["[more]"] = section
		}
	}

	set := func(name, text string) func(*testNode) { return func(n *testNode) { n.text[name] = text } }
	member := func(note store.MemberFile) func(*testNode) {
		return func(n *testNode) { n.must(store.WriteMemberFile(n.dir+"/data", note)) }
	}

	const sftp = "[[backup]]\nname = \"s\"\nsftp = \"sftp://u@127.0.0.1/b\"\nkey_file = \"DIR/key\"\n" +
		"host_key = \"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB\""
	for want, fault := range map[string]func(*testNode){
		"failed configuration:...keyferry configure": set("[module]", ""),
		"unchecked node:": set("typo", "nmae = 1"),
		"failed configuration:...belongs to node old":             member(store.MemberFile{Name: "old"}),
		"failed data_dir:...DIR/data/cluster/raft.db...chown -R":  file("data/cluster/raft.db", 0o400, ""),
		"failed socket:...is not a socket":                        file("run/k.sock", 0o600, ""),
		"failed module soft:...DIR/softhsm2.conf":                 closed("softhsm2.conf"),
		"failed module soft:...cannot write to DIR/tokens":        closed("tokens"),
		"failed module soft:...DIR/tokens/1/token.object...chown": file("tokens/1/token.object", 0, ""),
		"failed module soft:...does not show the token 1234":      member(store.MemberFile{Name: "node1", Module: "soft", Token: "1234"}),
		"failed module luna:...is not in the configuration":       member(store.MemberFile{Name: "node1", Module: "luna"}),
		"failed module a:...DIR/a.so does not exist":              set("[module]", "[[module]]\nname = \"a\"\npath = \"DIR/a.so\""),
		"failed module a:...cannot be loaded":                     file("a.so", 0o644, "[[module]]\nname = \"a\"\npath = \"DIR/a.so\""),
		"failed codes_dir:...can be changed by others":            func(n *testNode) { n.must(os.Chmod(n.codes, 0o777)) },
		"failed restart_dir:...chmod go-w":                        func(n *testNode) { n.must(os.Chmod(n.dir+"/restart.d", 0o777)) },
		"warning restart_dir:...app is not an executable":         file("restart.d/app", 0o644, ""),
		"unchecked restart_units:...a.service":                    set("units", `restart_units = ["a.service"]`),
		"failed backup b:...DIR/nas does not exist...mount":       set("[more]", "[[backup]]\nname = \"b\"\ndirectory = \"DIR/nas\""),
		"failed backup s:...all users have access to DIR/key":     file("key", 0o646, sftp),
		"failed backup s:...as ssh-keygen writes it":              file("key", 0o600, sftp),
		"failed notify n:...cannot read DIR/url":                  file("url", 0, "[[notify]]\nname = \"n\"\nurl_file = \"DIR/url\""),
		"failed notify n:...https":                                file("url", 0o600, "[[notify]]\nname = \"n\"\nurl_file = \"DIR/url\""),
		"failed kubernetes k:...DIR/token is empty": func(n *testNode) {
			n.write("token", "\r\n", 0o600)
			n.text["[more]"] = "[[kubernetes]]\nname = \"k\"\nserver = \"https://127.0.0.1:6443\"\ntoken_file = \"DIR/token\""
		},
		"warning seal.passphrase_file:...all users...chmod 600": file("pass", 0o644, "[seal]\npassphrase_file = \"DIR/pass\""),
		"unchecked seal.passphrase_file:...credential":          set("[more]", "[seal]\npassphrase_file = \"/run/credentials/keyferry-test.service/p\""),
		"failed seal.tpm:...cannot write to DIR/tpm":            file("tpm", 0o400, "[seal]\ntpm = \"DIR/tpm\""),
		"failed webconf.certificate:...expired":                 func(n *testNode) { n.console("127.0.0.1", -time.Hour) },
		"warning webconf.certificate:...renew":                  func(n *testNode) { n.console("127.0.0.1", 24*time.Hour) },
		"warning webconf.certificate:...it is for 127.0.0.2":    func(n *testNode) { n.console("127.0.0.2", 60*24*time.Hour) },
		"failed metrics.listen:...is also that of peer.listen":  func(n *testNode) { n.text["[more]"] = strings.Replace(n.text["[peer]"], "peer", "metrics", 1) },
		"failed webconf.certificate:...permissions of DIR/archive:": func(n *testNode) { // as certbot's links
			n.write("archive/1.pem", "", 0o644)
			n.must(os.Symlink("archive/1.pem", n.dir+"/live.pem"))
			closed("archive")(n)
			n.text["[webconf]"] += "\ncertificate = \"DIR/live.pem\""
		},
		fmt.Sprintf("failed peer.listen:...is in use by...(process %d)", os.Getpid()): func(n *testNode) {
			ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", n.port))
			n.must(err)
			n.Cleanup(func() { ln.Close() })
		},
	} {
		t.Run(want, func(t *testing.T) {
			n := newNode(t)
			fault(n)
			n.save()
			n.expect(n.check().Findings, want)
		})
	}
}

// TestTokenOfRoot: SoftHSM hides a token that root has created, and says nothing (parallaxsecond/parsec#380).
func TestTokenOfRoot(t *testing.T) {
	if os.Getuid() != 0 {
		hsmtest.Missing(t, "the right to check as another user (root)")
	}
	n := newNode(t)
	n.save()
	module := hsmtest.Start(t, hsmtest.SoftHSM(t, n.dir))
	hsmtest.NewToken(t, module, "of root")
	module.Close()
	n.expect(n.check().Findings, "failed module soft:...user nobody cannot read and write DIR/tokens/...chown -R nobody DIR/tokens/")

	tokens, err := filepath.Glob(n.dir + "/tokens/*")
	n.must(err)
	n.must(os.Chown(tokens[0], 1234, 1234))
	n.expect(n.check().Findings, "warning module soft:...DIR/tokens/")

	n.save() // as the remedy does
	n.expect(n.check().Findings, "ok module soft:...tokens: 1,")
}

// TestUnit: the groups, environment, directories and sandbox of the unit count. make test-install has a real one.
func TestUnit(t *testing.T) {
	if os.Getuid() != 0 {
		hsmtest.Missing(t, "the right to check as another user (root)")
	}

	n := newNode(t)
	n.text["[module]"], _, _ = strings.Cut(n.text["[module]"], "env")
	n.text["socket"] = `socket = "DIR/of-root/run/k.sock"`
	n.text["[more]"] = "[seal]\ntpm = \"DIR/tpm\"\npassphrase_file = \"DIR/home/pass\"\n[[backup]]\nname = \"b\"\ndirectory = \"DIR/etc\""
	for _, name := range []string{"tpm", "home/pass", "etc/old", "of-root/file"} {
		n.write(name, "text", 0o660)
	}

	n.save()
	const tss = 4321
	n.must(os.Chown(n.dir+"/tpm", 0, tss))
	n.must(os.Chown(n.dir+"/of-root", 0, 0))

	as := func(unit *systemd.Unit, groups ...uint32) []Finding {
		unit.Env = []string{"SOFTHSM2_CONF=" + n.dir + "/softhsm2.conf"}
		findings, err := runAs(t.Context(), request{
			Path:    n.path,
			Account: systemd.Account{User: "nobody", UID: testenv.Nobody, GID: testenv.Nobody, Groups: groups, Unit: unit},
		})
		n.must(err)
		return findings
	}

	plain := as(&systemd.Unit{})
	for _, want := range []string{"ok module soft:", "failed seal.tpm:...usermod -aG 4321 nobody", "failed socket:...install -d -o nobody",
		"ok backup b:", "ok seal.passphrase_file:"} {
		n.expect(plain, want)
	}

	sandboxed := as(&systemd.Unit{Directories: []string{n.dir + "/of-root/run"}, Hidden: []string{n.dir + "/home"}, ReadOnly: []string{n.dir + "/etc"}}, tss)
	for _, want := range []string{"ok seal.tpm:", "ok socket:", "failed backup b:...ReadWritePaths=", "failed seal.passphrase_file:...ProtectHome="} {
		n.expect(sandboxed, want)
	}
	n.expect(as(&systemd.Unit{Capabilities: []string{"CAP_DAC_OVERRIDE"}}), "ok seal.tpm:")

	n.must(os.Chown(n.path, 0, 0))
	n.expect(as(&systemd.Unit{}), "failed configuration:...chgrp nogroup DIR/keyferry.toml")
}
