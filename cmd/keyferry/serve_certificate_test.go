package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/pelletier/go-toml/v2"
)

// The host of the guide. It is never looked up: clients connect to 127.0.0.1.
const consoleHost = "node1.pki.example"

// A companyNode is a daemon whose console has a certificate of another CA, for the host in its URL.
type companyNode struct {
	*loneNode
	dir            string
	console, proxy int // ports
}

func TestConsoleCertificate(t *testing.T) {
	t.Parallel()
	hsmtest.Tool(t, "openssl")
	n := &companyNode{dir: t.TempDir()}
	n.loneNode = configured(t, n.dir, "node1", hsmtest.SoftHSM(t, n.path("softhsm")), func(c *config.File, base int) {
		n.console = base + 1
		n.proxy = base + 3
		c.WebConf.URL = fmt.Sprintf("https://%s:%d", consoleHost, n.proxy)
		c.WebConf.Certificate = n.path("console.crt")
		c.WebConf.Key = n.path("console.key")
		c.Metrics = &config.Metrics{Listen: fmt.Sprintf("localhost:%d", base+2), TokenFile: n.path("token")}
	})

	n.shell(`printf %s '` + metricsToken + `' >token
		: >empty.cnf
		new='openssl req -config empty.cnf -x509 -noenc -newkey ec -pkeyopt ec_paramgen_curve:P-256'
		$new -subj /CN=root -addext basicConstraints=CA:TRUE -keyout root.key -out root.crt
		$new -subj /CN=alice -addext extendedKeyUsage=clientAuth -keyout alice.key -out alice.crt
		for name in first second; do
			mkdir $name
			$new -subj /CN=$name -CA root.crt -CAkey root.key -addext 'subjectAltName=DNS:*.pki.example,DNS:node1' -keyout $name/privkey.pem -out $name/cert.pem
			cat $name/cert.pem root.crt >$name/fullchain.pem
		done`)
	n.start()

	for _, step := range []struct {
		name string
		test func(*companyNode)
	}{
		{"first start", (*companyNode).firstStart},
		{"owner", (*companyNode).ownerIsTrusted},
		{"renewal", (*companyNode).renewal},
		{"client certificate", (*companyNode).clientCertificate},
		{"nginx", (*companyNode).behindNginx},
	} {
		if !t.Run(step.name, func(t *testing.T) { n.t = t; step.test(n) }) {
			break
		}
	}
}

// firstStart begins without the files, and installs them with the guide's hook.
func (n *companyNode) firstStart() {
	type firstCode struct{ Fingerprint string }
	n.contains(n.must("", "status"), "console.crt does not exist")
	n.metrics("", metricsToken, "keyferry_console_certificate_expiry_timestamp_seconds 0\n")
	own := printed[firstCode](n, "setup-code").Fingerprint
	n.equal(n.shown(n.console, consoleHost, ""), own)

	n.deploy("first")
	n.wait("the files are used", func() bool { return n.shown(n.console, consoleHost, "") != own })
	want := n.fingerprint("first")
	n.equal(n.shown(n.console, consoleHost, "root.crt"), want)
	n.equal(printed[firstCode](n, "setup-code").Fingerprint, want)
	n.contains(n.visitor(n.console, 1).get("/"), want)

	founded := printed[node.Founded](n, "init")
	n.equal(founded.Fingerprint, want)
	v := n.visitor(n.console, 1)
	n.contains(v.get("/setup"), want)
	v.post(http.StatusSeeOther, "/setup", "code", founded.Code, "name", "alice", "password", alicePassword, "again", alicePassword)
	n.contains(v.get("/identity"), want, "*.pki.example", "CN=root")
	n.contains(n.must("", "status"), "until "+n.leaf("first").NotAfter.Format(time.DateOnly))
	n.equal(n.problems(), "")
}

const alicePassword = "a long way to Tipperary"

// ownerIsTrusted has clients that know only the owner, although the wildcard is valid for the node's host.
func (n *companyNode) ownerIsTrusted() {
	const owner = "data/owner.pem"
	own := printed[node.Invitation](n, "nodes", "invite").Fingerprint
	for _, name := range []string{"node1", "localhost", "127.0.0.1"} {
		n.equal(n.shown(n.console, name, owner), own)
	}
	n.equal(n.shown(n.base+2, consoleHost, owner), own)
	joining, err := cluster.FetchFingerprint(n.t.Context(), fmt.Sprintf("127.0.0.1:%d", n.base))
	if err != nil {
		n.t.Fatal(err)
	}
	n.equal(joining, own)
	n.metrics(n.path(owner), metricsToken, "keyferry_console_certificate_expiry_timestamp_seconds "+fmt.Sprint(float64(n.leaf("first").NotAfter.Unix())))
	n.contains(n.shell(fmt.Sprintf("curl -sS --noproxy '*' --cacert %s --connect-to node1::127.0.0.1:%d https://node1/api/v1/sign/keys/k", owner, n.console)),
		`"error"`)
}

func (n *companyNode) renewal() {
	v := n.visitor(n.console, 1) // which would resume its session
	v.get("/login")
	n.shell("cp second/privkey.pem console.key")
	n.wait("the mismatch is a problem", func() bool { return strings.Contains(n.problems(), "does not belong") })
	n.equal(n.shown(n.console, consoleHost, "root.crt"), n.fingerprint("first"))
	n.change(func(c *config.File) { c.LogLevel = "debug" })
	if out, err := n.keyferry("", "reload"); err == nil || !strings.Contains(err.Error(), "does not belong") || !strings.Contains(out, "Applied: log_level") {
		n.t.Errorf("reload with a wrong pair: %v\n%s", err, out)
	}

	n.deploy("second")
	n.must("", "reload")
	n.equal(n.problems(), "")
	resp := v.do(http.MethodGet, "/login", nil)
	n.equal(resp.TLS.PeerCertificates[0].Subject.CommonName, "second")
	n.contains(resp.Header.Get("Strict-Transport-Security"), "max-age")
}

func (n *companyNode) clientCertificate() {
	n.must("", "people", "certificate", "alice", n.path("alice.crt"))
	n.visitor(n.console, 1, n.alice()).post(http.StatusSeeOther, "/login/certificate")
}

// behindNginx runs the server block of the guide, with this test's ports and paths.
func (n *companyNode) behindNginx() {
	server := strings.NewReplacer("listen 443", fmt.Sprintf("listen 127.0.0.1:%d", n.proxy), ":8443", fmt.Sprintf(":%d", n.console),
		"/etc/nginx", n.dir, "/var/lib/keyferry", n.path("data")).Replace(n.fromGuide("nginx"))
	n.write("nginx.conf", `daemon off; master_process off; pid nginx.pid; events {}
		http { access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t; `+server+"}")
	nginx := exec.Command(nginxProgram(n.t), "-p", n.dir, "-e", "stderr", "-c", n.path("nginx.conf"))
	nginx.Stderr = n.t.Output()
	nginx.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}

	// Pdeathsig follows the thread, and other tests end idle threads when they start HSM workers.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := nginx.Start(); err != nil {
		n.t.Fatal(err)
	}
	defer func() { nginx.Process.Kill(); nginx.Wait() }()
	n.wait("nginx listens", func() bool { _, err := os.Stat(n.path("nginx.pid")); return err == nil })

	login := func(port int, from byte) *visitor {
		v := n.visitor(port, from)
		v.header.Set("X-Forwarded-For", "192.0.2.66")
		n.equal(v.post(http.StatusSeeOther, "/login", "name", "alice", "password", alicePassword).Header.Get("Location"), "/")
		return v
	}

	login(n.proxy, 2) // before the proxy is trusted
	n.change(func(c *config.File) { c.WebConf.TrustedProxies = []string{"127.0.0.1"} })
	n.contains(n.must("", "reload"), "webconf.trusted_proxies")
	v := login(n.proxy, 3)
	login(n.console, 4)

	for _, text := range []string{n.must("", "audit"), v.get("/account")} {
		n.contains(text, "127.0.0.3", "127.0.0.4")
		if strings.Contains(text, "127.0.0.2") || strings.Contains(text, "192.0.2.66") {
			n.t.Errorf("an address from an untrusted header: %s", text)
		}
	}

	// One person's attempts do not count for another.
	hasty := n.visitor(n.proxy, 5)
	n.wait("the limit is reached", func() bool {
		return hasty.do(http.MethodPost, "/login/certificate", nil).StatusCode == http.StatusTooManyRequests
	})
	if got := n.visitor(n.proxy, 6).do(http.MethodPost, "/login/certificate", nil).StatusCode; got == http.StatusTooManyRequests {
		n.t.Error("two clients of the proxy share a limit")
	}

	// The certificate of a proxy does not log in its clients.
	proxy := n.visitor(n.console, 1, n.alice())
	proxy.header.Set("X-Forwarded-For", "127.0.0.7")
	n.contains(proxy.read(proxy.do(http.MethodPost, "/login/certificate", nil)), "has not presented a certificate")

	other := n.visitor(n.proxy, 3)
	other.header.Set("Origin", "https://node2.pki.example")
	other.post(http.StatusForbidden, "/login", "name", "alice", "password", alicePassword)

	// With buffering, nothing would arrive before the client gives up.
	event, err := bufio.NewReader(v.do(http.MethodGet, "/coverage/events", nil).Body).ReadString('\n')
	if err != nil || event != ": listening\n" {
		n.t.Errorf("live page: %q, %v", event, err)
	}

	n.must("", "slots", "create", "a/b c", "--mode", "generated")
	n.contains(v.get("/slots/a%2Fb%20c"), "a/b c")

	// It is larger than nginx allows by default, and only Keyferry knows what it is.
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("package", "keys.zip")
	if err != nil {
		n.t.Fatal(err)
	}
	file.Write(append([]byte("PK\x03\x04"), make([]byte, 2<<20)...))
	form.Close()
	v.header.Set("Content-Type", form.FormDataContentType())
	n.contains(v.read(v.do(http.MethodPost, "/sync/uploads", &body)), "ZIP")
}

func (n *companyNode) path(name string) string { return filepath.Join(n.dir, name) }

func (n *companyNode) file(path string) []byte {
	n.t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		n.t.Fatal(err)
	}
	return b
}

func (n *companyNode) write(name, text string) {
	n.t.Helper()
	if err := os.WriteFile(n.path(name), []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

func (n *companyNode) change(f func(*config.File)) {
	n.t.Helper()
	var c config.File
	if err := toml.Unmarshal(n.file(n.conf), &c); err != nil {
		n.t.Fatal(err)
	}
	f(&c)
	b, err := toml.Marshal(c)
	if err != nil {
		n.t.Fatal(err)
	}
	n.write(filepath.Base(n.conf), string(b))
}

func (n *companyNode) shell(script string) string {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), "sh", "-ec", script)
	cmd.Dir = n.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		n.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// fromGuide returns the first example in a language.
func (n *companyNode) fromGuide(language string) string {
	guide := string(n.file("../../docs/guides/console-certificate.md"))
	return regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(guide)[1]
}

// deploy runs the guide's hook as certbot does.
func (n *companyNode) deploy(lineage string) {
	n.t.Helper()
	me, err := user.Current()
	if err != nil {
		n.t.Fatal(err)
	}
	n.shell("RENEWED_LINEAGE=" + lineage + "\n" + strings.NewReplacer("/etc/keyferry", ".", "-g keyferry", "-g "+me.Gid).Replace(n.fromGuide("bash")))
}

func (n *companyNode) pair(certificate, key string) tls.Certificate {
	n.t.Helper()
	c, err := tls.LoadX509KeyPair(n.path(certificate), n.path(key))
	if err != nil {
		n.t.Fatal(err)
	}
	return c
}

func (n *companyNode) alice() tls.Certificate { return n.pair("alice.crt", "alice.key") }

func (n *companyNode) leaf(lineage string) *x509.Certificate {
	return n.pair(lineage+"/cert.pem", lineage+"/privkey.pem").Leaf
}

func (n *companyNode) fingerprint(lineage string) string {
	return cluster.Fingerprint(n.leaf(lineage).Raw)
}

func (n *companyNode) trusting(authority string) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(n.file(n.path(authority)))
	return pool
}

// shown returns the fingerprint that a client gets for a name. It is verified if there is an authority.
func (n *companyNode) shown(port int, name, authority string) (fingerprint string) {
	n.t.Helper()
	c := &tls.Config{ServerName: name, InsecureSkipVerify: authority == ""}
	if authority != "" {
		c.RootCAs = n.trusting(authority)
	}

	var conn net.Conn
	n.wait("the port is open", func() bool {
		var err error
		conn, err = net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		return err == nil
	})
	defer conn.Close()

	client := tls.Client(conn, c)
	if err := client.HandshakeContext(n.t.Context()); err != nil {
		n.t.Fatalf("%s: %v", name, err)
	}
	return cluster.Fingerprint(client.ConnectionState().PeerCertificates[0].Raw)
}

func printed[T any](n *companyNode, args ...string) (v T) {
	n.t.Helper()
	if err := json.Unmarshal([]byte(n.must("", append(args, "-o", "json")...)), &v); err != nil {
		n.t.Fatal(err)
	}
	return v
}

// problems returns those that concern the console's certificate.
func (n *companyNode) problems() (text string) {
	for _, p := range printed[api.Status](n, "status").Problems {
		if strings.Contains(p.Text, "of WebConf") {
			text += p.Text
		}
	}
	return text
}

func (n *companyNode) equal(got, want string) {
	n.t.Helper()
	if got != want {
		n.t.Errorf("%q, want %q", got, want)
	}
}

func (n *companyNode) contains(text string, wants ...string) {
	n.t.Helper()
	for _, want := range wants {
		if !strings.Contains(text, want) {
			n.t.Errorf("no %q in %.3000s", want, text)
		}
	}
}

// A visitor is a browser at the configured URL that trusts the company's CA. Like older browsers, it sends no Sec-Fetch-Site.
type visitor struct {
	t      *testing.T
	url    string
	client *http.Client
	header http.Header
}

// visitor connects to a port from the address 127.0.0.from, with a new connection for each request.
func (n *companyNode) visitor(port int, from byte, own ...tls.Certificate) *visitor {
	jar, err := cookiejar.New(nil)
	if err != nil {
		n.t.Fatal(err)
	}

	site := fmt.Sprintf("https://%s:%d", consoleHost, n.proxy)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, from)}}
	return &visitor{n.t, site, &http.Client{
		Jar: jar, Timeout: time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DisableKeepAlives: true,
			TLSClientConfig:   &tls.Config{RootCAs: n.trusting("root.crt"), Certificates: own, ClientSessionCache: tls.NewLRUClientSessionCache(1)},
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return dialer.DialContext(ctx, network, fmt.Sprintf("127.0.0.1:%d", port))
			},
		},
	}, http.Header{"Origin": {site}, "Content-Type": {"application/x-www-form-urlencoded"}}}
}

func (v *visitor) do(method, path string, body io.Reader) *http.Response {
	v.t.Helper()
	req, err := http.NewRequestWithContext(v.t.Context(), method, v.url+path, body)
	if err != nil {
		v.t.Fatal(err)
	}
	req.Header = v.header.Clone()
	resp, err := v.client.Do(req)
	if err != nil {
		v.t.Fatal(err)
	}
	v.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

func (v *visitor) read(resp *http.Response) string {
	v.t.Helper()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		v.t.Fatal(err)
	}
	return string(b)
}

func (v *visitor) get(path string) string {
	v.t.Helper()
	resp := v.do(http.MethodGet, path, nil)
	if resp.StatusCode != http.StatusOK {
		v.t.Fatalf("%s: %s", path, resp.Status)
	}
	return v.read(resp)
}

func (v *visitor) post(status int, path string, fields ...string) *http.Response {
	v.t.Helper()
	form := url.Values{}
	for pair := range slices.Chunk(fields, 2) {
		form.Add(pair[0], pair[1])
	}
	resp := v.do(http.MethodPost, path, strings.NewReader(form.Encode()))
	if resp.StatusCode != status {
		v.t.Fatalf("%s: %s, want %d: %s", path, resp.Status, status, v.read(resp))
	}
	return resp
}
