package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
)

// A deviceNode is a daemon with its identity in SoftHSM, and the slot "ca" on a YubiHSM or in SoftHSM too.
type deviceNode struct {
	*loneNode
	name        string
	device      *hsmtest.YubiHSM // nil for others
	module      hsm.Config
	serial      string // empty for SoftHSM
	token, code string
}

func startDeviceNode(t *testing.T, name string, device *hsmtest.YubiHSM) *deviceNode {
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
	n := &deviceNode{name: name, device: device, module: soft, token: "ca", code: "tq7-vexil-93-orchard-b2"}
	n.loneNode = configured(t, dir, name, soft, func(c *config.File, _ int) {
		if device != nil {
			n.module = device.Config
			n.serial = device.Serial
			n.token = hsmtest.YubiHSMLabel
			n.code = hsmtest.YubiHSMCode
			c.Modules = append(c.Modules, config.Module{Name: n.module.Name, Path: n.module.Path, Env: n.module.Env})
		}
	})
	n.start()
	return n
}

// deviceCluster has a node for each device, with an automatic slot.
func deviceCluster(t *testing.T, devices ...*hsmtest.YubiHSM) (nodes []*deviceNode) {
	for i, device := range devices {
		nodes = append(nodes, startDeviceNode(t, fmt.Sprint("node", i+1), device))
	}
	formDeviceCluster(nodes...)
	return nodes
}

func formDeviceCluster(nodes ...*deviceNode) {
	nodes[0].must("", "init", "--name", "pki")
	nodes[0].createSlot("--sync", "automatic")
	for _, n := range nodes[1:] {
		n.join(nodes[0])
	}
}

func (n *deviceNode) join(member *deviceNode) {
	var invite struct{ Code, Fingerprint string }
	member.decode(&invite, "nodes", "invite", n.name)
	n.must(invite.Code+"\n", "join", "--address", fmt.Sprint("127.0.0.1:", member.base), "--fingerprint", invite.Fingerprint)
	n.createSlot()
}

func (n *deviceNode) createSlot(flags ...string) {
	n.t.Helper()
	if n.serial != "" {
		flags = append(flags, "--serial", n.serial, "--mode", "stored", "--open-alone")
	} else {
		flags = append(flags, "--mode", "manual")
	}
	n.must(n.code+"\n", append([]string{"slots", "create", "ca", "--module", n.module.Name, "--send-keys"}, flags...)...)

	var levels map[string]int
	n.decode(&levels, "slots", "level", "ca")
	if levels[n.name] == model.LevelSoftware { // so that it gets the keys of the devices
		n.must("", "slots", "level", "ca", "1")
	}
}

func (n *deviceNode) decode(v any, args ...string) {
	n.t.Helper()
	if err := json.Unmarshal([]byte(n.must("", append(args, "-o", "json")...)), v); err != nil {
		n.t.Fatal(err)
	}
}

func (n *deviceNode) until(what string, f func() bool) {
	n.t.Helper()
	if !await.Within(4*time.Minute, func() bool { time.Sleep(300 * time.Millisecond); return f() }) {
		n.t.Fatalf("%s waits in vain until %s\n%s%s", n.name, what, n.must("", "keys", "list", "ca", "--why"), n.must("", "status"))
	}
}

// harmAlerts are the kinds of problems that are false even for a moment.
var harmAlerts = regexp.MustCompile(`vanished|conflict|^hsms?_|objects_incomplete|keys_not_copyable`)

// covered waits until the slot has this number of keys, on all nodes. No temporary key may appear meanwhile.
func (n *deviceNode) covered(keys int) {
	n.t.Helper()
	n.until(fmt.Sprint("all nodes have ", keys, " keys"), func() bool {
		var list []coverage.KeyCoverage
		n.decode(&list, "keys", "list", "--slot", "ca")
		for _, p := range n.problems() {
			if harmAlerts.MatchString(p.Kind) {
				n.t.Fatalf("a false alert on %s: %+v", n.name, p)
			}
		}

		complete := len(list) == keys
		for _, k := range list {
			if !strings.HasPrefix(k.Key.Label, "key ") {
				n.t.Fatalf("nobody has created %+v", k)
			}
			for _, presence := range k.Nodes {
				complete = complete && presence == coverage.Present
			}
		}

		return complete
	})
}

func (n *deviceNode) problems() []situation.Problem {
	n.t.Helper()
	var status struct{ Problems []situation.Problem }
	n.decode(&status, "status")
	return status.Problems
}

// calm waits until the node reports only problems that the test has left unsolved.
func (n *deviceNode) calm(unsolved ...string) {
	n.t.Helper()
	var others []situation.Problem
	if !await.Within(2*time.Minute, func() bool {
		others = slices.DeleteFunc(n.problems(), func(p situation.Problem) bool { return slices.Contains(unsolved, p.Kind) })
		return len(others) == 0
	}) {
		n.t.Errorf("false alerts on %s: %+v", n.name, others)
	}
}

// tool runs pkcs11-tool on the slot's token, and returns its output. Yubico's module 2.8 crashes if another process deletes an object
// during a search, as the manual says. A command that changes nothing is then repeated.
func (n *deviceNode) tool(in string, args ...string) []byte {
	n.t.Helper()
	args = append([]string{"--module", n.module.Path, "--token-label", n.token, "--login", "--pin", "env:PIN"}, args...)
	for try := 1; ; try++ {
		cmd := exec.CommandContext(n.t.Context(), hsmtest.Tool(n.t, "pkcs11-tool"), args...)
		var errs bytes.Buffer
		cmd.Env = append(os.Environ(), "PIN="+n.code)
		cmd.Stdin = strings.NewReader(in)
		cmd.Stderr = &errs
		for name, value := range n.module.Env {
			cmd.Env = append(cmd.Env, name+"="+value)
		}

		out, err := cmd.Output()
		if err == nil {
			return out
		}

		n.t.Logf("pkcs11-tool %v on %s: %v\n%s", args, n.name, err, &errs)
		if try < 10 && n.module.Name == "opensc" && loginEnded.Match(errs.Bytes()) {
			continue
		}

		crashed := cmd.ProcessState != nil && cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGSEGV
		if !crashed || n.device == nil || try == 10 || slices.Contains(args, "--keypairgen") {
			n.t.FailNow()
		}
	}
}

// loginEnded is what a program gets if a node opens its card meanwhile.
var loginEnded = regexp.MustCompile(`CKR_(USER_NOT_LOGGED_IN|SESSION_HANDLE_INVALID)`)

// A toolKey is a key pair that pkcs11-tool has created.
type toolKey struct {
	id     string
	public []byte
}

const toolEC, toolRSA = "EC:prime256v1", "rsa:2048"

func (n *deviceNode) generate(kind, id string, flags ...string) toolKey {
	n.t.Helper()
	n.tool("", append([]string{"--keypairgen", "--key-type", kind, "--id", id, "--label", "key " + id, "--extractable", "--usage-sign"}, flags...)...)
	return toolKey{id, n.tool("", "--read-object", "--type", "pubkey", "--id", id)}
}

// signs has pkcs11-tool find each public key by its label, and sign with the private key of that ID.
func (n *deviceNode) signs(keys ...toolKey) {
	n.t.Helper()
	for _, k := range keys {
		public, err := x509.ParsePKIXPublicKey(k.public)
		if err != nil || !bytes.Equal(k.public, n.tool("", "--read-object", "--type", "pubkey", "--label", "key "+k.id)) {
			n.t.Fatalf("key %s has another public key on %s: %v", k.id, n.name, err)
		}

		const message = "as long as a digest from SHA-256"
		var valid bool
		if ec, ok := public.(*ecdsa.PublicKey); ok {
			valid = ecdsa.VerifyASN1(ec, []byte(message), n.tool(message, "--sign", "--id", k.id, "-m", "ECDSA", "--signature-format", "openssl"))
		} else {
			signature := n.tool(message, "--sign", "--id", k.id, "-m", "SHA256-RSA-PKCS")
			valid = (&x509.Certificate{PublicKey: public}).CheckSignature(x509.SHA256WithRSA, []byte(message), signature) == nil
		}

		if !valid {
			n.t.Errorf("key %s gives a wrong signature on %s", k.id, n.name)
		}
	}
}

// A formUser is logged in to the WebConf of a node, and uses it without scripts.
type formUser struct {
	*deviceNode
	client *http.Client
	at     string // the path of the last page
}

func (n *deviceNode) logIn(name, password string) *formUser {
	jar, _ := cookiejar.New(nil)
	u := &formUser{deviceNode: n, client: &http.Client{Jar: jar, Timeout: 4 * time.Minute,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}}
	u.post("/login", url.Values{"name": {name}, "password": {password}})
	return u
}

func (u *formUser) read(resp *http.Response, err error) []byte {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	u.at = resp.Request.URL.Path
	if err != nil || resp.StatusCode != http.StatusOK {
		u.t.Fatalf("%s on %s: %s, %v\n%s", u.at, u.name, resp.Status, err, body)
	}
	return body
}

func (u *formUser) get(path string) []byte {
	u.t.Helper()
	return u.read(u.client.Get("https://" + u.console() + path))
}

func (u *formUser) post(path string, fields url.Values) []byte {
	u.t.Helper()
	return u.read(u.client.PostForm("https://"+u.console()+path, fields))
}

// offered waits until the current page has a link or form for a package, and returns its path.
func (u *formUser) offered(action string) (path string) {
	u.t.Helper()
	u.until(u.at+" offers "+action, func() bool {
		path = string(regexp.MustCompile(`/sync/packages/\w+/` + action).Find(u.get(u.at)))
		return path != ""
	})
	return path
}

// carry downloads a package with the keys that another node lacks, uploads it there, and imports it.
func (u *formUser) carry(to *formUser) {
	u.t.Helper()
	u.get("/sync?slot=ca")
	u.post("/sync/packages", url.Values{"slot": {"ca"}, "to": {to.name}})
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("package", "ca.keyferry")
	part.Write(u.get(u.offered("file")))
	form.Close()
	to.read(to.client.Post("https://"+to.console()+"/sync/uploads", form.FormDataContentType(), &body))
	to.post(to.offered("import"), nil)
}
