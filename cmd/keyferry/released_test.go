package main

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/tools/hsmcard"
	"golang.org/x/sys/unix"
)

// A release is a protocol. Its directory in testdata has files that the released program wrote, and a README.md.
type release int

// The first releases whose files have a feature.
const (
	firstRelease   release = 2
	withBackups    release = 3
	withClients    release = 4 // API tokens and PKCS#11 clients
	withDomains    release = 5 // key domains, revocation lists, isolated slots and replicas
	withSpareCodes release = 6 // spare codes, sealed keys and wrapping keys
	withExports    release = 7 // exports, import keys, records of uses, sets of policies, a package and an offline machine
	withCalls      release = 7 // the recorded calls of a client
)

func (r release) String() string { return fmt.Sprint("protocol", int(r)) }

func (r release) file(name string) string { return filepath.Join("../../testdata", r.String(), name) }

func (r release) unpack(t *testing.T, archive, dir string) {
	t.Helper()
	if out, err := exec.Command(hsmtest.Tool(t, "tar"), "-xzf", r.file(archive), "--no-same-owner", "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// eachRelease runs a test for each release, beginning with the first that has its files.
func eachRelease(t *testing.T, first release, test func(*testing.T, release)) {
	t.Parallel()
	for r := first; r < model.Protocol; r++ {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// releasedFacts holds the reports of that program about them.
type releasedFacts struct {
	Time                     string
	APIToken                 string `json:"api_token"`
	Password, Code, Recovery string
	Keys                     []releasedKey
	Certificates             map[string][]byte // by the label of their key
	Domain                   string            // the check value
	CRL                      []byte
	Spare                    string // the spare code of the domain
	WrappingKey              string `json:"wrapping_key"`
	Recipient                string // the fingerprint of the system that has got a key
	CardPIN                  string `json:"card_pin"`
}

func (r release) facts(t *testing.T, file string) (facts releasedFacts) {
	t.Helper()
	text, err := os.ReadFile(r.file(file))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &facts); err != nil {
		t.Fatal(err)
	}
	return facts
}

type releasedKey struct{ Slot, Label, ID, Fingerprint string }

// A releasedNode is a daemon that gets those files.
type releasedNode struct {
	*loneNode
	releasedFacts
	from   release
	module func() *hsm.Module // starts at its first use, because SoftHSM reads its tokens only once
}

// serveAt runs a daemon whose clock begins at a time.
func serveAt(begin, conf string) error {
	at, err := time.Parse(time.RFC3339, begin)
	if err != nil {
		return err
	}
	shift := time.Until(at)
	return serveAs(conf, func(c *node.Config) { c.Now = func() time.Time { return time.Now().Add(shift) } })
}

// releasedPorts are the ports of the nodes in the files, on 127.0.0.1. hsmtest.Ports gives them to no other test.
var releasedPorts = []int{31440, 31441, 31442, 31443, 31444, 31445}

// reservePorts binds those ports without listening, so that a daemon or agent that looks for the old nodes reaches no other program.
func reservePorts(t *testing.T) {
	t.Helper()
	for _, port := range releasedPorts {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { unix.Close(fd) })
		shared := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) // with the other tests here
		if err := cmp.Or(shared, unix.Bind(fd, &unix.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}})); err != nil {
			t.Fatalf("this test needs port %d of 127.0.0.1: %v", port, err)
		}
	}
}

// newReleased configures a daemon for dir/data and dir/tokens.
func newReleased(t *testing.T, r release, dir, name string, change func(*config.File)) *releasedNode {
	t.Helper()
	reservePorts(t)
	soft := hsmtest.SoftHSM(t, dir)
	n := &releasedNode{from: r, module: sync.OnceValue(func() *hsm.Module { return hsmtest.Start(t, soft) })}
	n.releasedFacts = r.facts(t, "facts.json")
	n.loneNode = configured(t, dir, name, soft, func(c *config.File, _ int) { change(c) })
	return n
}

// The data directory opens with its stored codes, keys, accounts and audit log, and the node continues in the current protocol.
func TestReleasedNode(t *testing.T) { eachRelease(t, firstRelease, testReleasedNode) }

func testReleasedNode(t *testing.T, r release) {
	dir := t.TempDir()
	r.unpack(t, "node.tar.gz", dir)
	n := newReleased(t, r, dir, "node1", plainNode)
	n.startInThePast()
	n.wait("the stored code opens its slot", func() bool { return n.slot(demoAuto).State == model.Active })
	n.activate(demoCA)
	if r >= withDomains {
		n.activate(releasedDomain)
	}

	n.must("", "keys", "create", demoCA, "--label", "new", "--no-certificate") // the token was listed after this
	before := slices.DeleteFunc(slices.Clone(n.Keys), func(k releasedKey) bool { return k.Slot != demoCA })
	n.wait("the new key is listed", func() bool { return n.slot(demoCA).Keys == len(before)+1 })
	n.losing("", "keys", "remove", demoCA, "new", "--confirm", "new")
	n.checkKeys("node1", slices.DeleteFunc(n.Keys, func(k releasedKey) bool { return k.Slot == releasedCard })) // no file has the card
	n.checkState()
	n.must("", "audit", "verify", r.file("audit.jsonl"), "--owner", filepath.Join(dir, "data", "owner.pem"))
	if r >= withCalls {
		n.replayUses()
	}
	if r >= withClients {
		n.checkEnrollments()
	}
	if r >= withSpareCodes {
		n.checkStoredTokens()
		n.checkSpareCode()
	}
	if r >= withExports {
		n.checkImportKey()
		n.checkCreatorsEnrollments()
	}

	n.daemon.stop()
	c, err := cluster.Open(cluster.Config{Dir: filepath.Join(dir, "data", "cluster")})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	if got := c.State().Protocol(); got != model.Protocol {
		t.Errorf("the cluster speaks protocol %d", got)
	}

	if r >= withClients {
		if actor, err := authn.Authenticate(c.State(), n.APIToken, n.began()); err != nil || actor.Name != demoUser {
			t.Errorf("the API token acts as %v: %v", actor, err)
		}
	}
	if r >= withExports {
		n.checkClientOrder(c.State())
	}
}

// startInThePast starts the daemon at a time when the stored certificates are valid.
func (n *releasedNode) startInThePast() {
	n.t.Helper()
	n.daemon = startDaemon(n.t, "serve-at", n.Time, n.conf)
	n.wait("the daemon answers", func() bool { _, err := n.keyferry("", "status"); return err == nil })
}

// activate tries again, because a login can time out on a busy machine just after the daemon has started.
func (n *releasedNode) activate(slot string) {
	n.t.Helper()
	n.wait("the code opens "+slot, func() bool {
		if _, err := n.keyferry(n.Code+"\n", "slots", "activate", slot); err != nil {
			n.t.Log(err)
		}
		return n.slot(slot).State == model.Active
	})
}

// The backup restores the cluster on a new machine, and all keys that could leave their token.
func TestReleasedBackup(t *testing.T) { eachRelease(t, withBackups, testReleasedBackup) }

func testReleasedBackup(t *testing.T, r release) {
	var card *hsmcard.Device
	configure := plainNode
	if r >= withSpareCodes {
		card, configure = newCard(t)
	}

	n := newReleased(t, r, t.TempDir(), "node5", configure)
	file := r.file("backup.tar")
	n.start()
	n.must("", "backup", "verify", file, "--check=false") // a new node knows no owner
	n.restoreState(n.Recovery+"\n"+n.Password+"\n", file, demoUser)
	n.must(n.Code+"\n", "slots", "create", demoCA)
	if r >= withDomains {
		n.must(n.Code+"\n", "slots", "create", releasedDomain)
		n.must(n.Recovery+"\n", "domains", "join", releasedDomain)
	}
	if r >= withSpareCodes {
		n.must(hsmcard.PIN+"\n", "slots", "create", releasedCard, "--module", card.Config.Name, "--serial", card.Serial, "--mode", "stored", "--open-alone")
	}

	for _, k := range n.Keys {
		if n.slot(k.Slot).Serial == "" {
			n.must("", "slots", "create", k.Slot)
		}
	}

	if ca, auto := n.slot(demoCA).Mode, n.slot(demoAuto).Mode; ca != model.Manual || auto != model.Generated {
		t.Errorf("the slots have come back in the modes %s and %s", ca, auto)
	}

	n.finds("leaves out", n.Recovery+"\n", "backup", "restore", file, "--all-slots")
	n.checkKeys("node5", slices.DeleteFunc(n.Keys, func(k releasedKey) bool { return k.Label == "local" || k.Label == "sealed" }))
	n.checkState()
	if r >= withCalls {
		n.replayChanges()
	}
	if r >= withSpareCodes {
		n.checkSpareCode()
	}
}

// checkKeys compares coverage with the keys, and has those with a certificate sign for it.
func (n *releasedNode) checkKeys(name string, want []releasedKey) {
	t := n.t
	t.Helper()
	var got []releasedKey
	if !await.Within(time.Minute, func() bool {
		var list []coverage.KeyCoverage
		if err := json.Unmarshal([]byte(n.must("", "keys", "list", "-o", "json")), &list); err != nil {
			t.Fatal(err)
		}
		got = nil
		for _, k := range list {
			if k.Nodes[name] == coverage.Present {
				got = append(got, releasedKey{k.Slot, k.Key.Label, k.Key.ID, k.Key.Fingerprint})
			}
		}
		slices.SortFunc(got, func(a, b releasedKey) int { return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Label, b.Label)) })
		return slices.Equal(got, want)
	}) {
		t.Fatalf("present: %+v\nwant: %+v", got, want)
	}

	token, objects := n.openToken(demoCA)
	for label, der := range n.Certificates {
		i := slices.IndexFunc(objects.Keys, func(k hsm.Key) bool { return k.Label == label })
		if i < 0 {
			t.Fatalf("the token has no key %s", label)
		}
		key := objects.Keys[i]
		if !slices.ContainsFunc(objects.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.DER, der) && bytes.Equal(c.ID, key.ID) }) {
			t.Errorf("the token lacks the certificate of %s, ID %s", label, hex.EncodeToString(key.ID))
		}
		if err := signsForCertificate(token, key, der); err != nil {
			t.Errorf("%s: %v", label, err)
		}
	}
}

// openToken reads the token of a slot as another program does.
func (n *releasedNode) openToken(slot string) (*hsm.Token, hsm.Objects) {
	t := n.t
	t.Helper()
	token := n.module().Token(n.slot(slot).Serial)
	if err := token.Login(t.Context(), []byte(n.Code), false); err != nil {
		t.Fatal(err)
	}
	objects, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	return token, objects
}

// signsForCertificate has a key sign, and verifies that with a certificate.
func signsForCertificate(token *hsm.Token, key hsm.Key, der []byte) error {
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}

	signer, err := token.Signer(key)
	if err != nil {
		return err
	}

	signature, err := crypto.SignMessage(signer, rand.Reader, der, crypto.SHA256)
	if err != nil {
		return err
	}

	algorithm := x509.ECDSAWithSHA256
	if key.Type == "RSA" {
		algorithm = x509.SHA256WithRSA
	}
	return certificate.CheckSignature(algorithm, der, signature)
}

// checkState looks for the accounts and applications, and for the audit log up to the backup.
func (n *releasedNode) checkState() {
	t := n.t
	t.Helper()
	if out := n.must("", "people"); !strings.Contains(out, "anna") || !strings.Contains(out, demoUser) {
		t.Errorf("people:\n%s", out)
	}

	n.must("", "apps", "show", "ca")
	if n.from >= withClients {
		n.must("", "clients", "show", "program")
		n.must("", "clients", "show", "release")
		if out := n.must("", "escrow"); !strings.Contains(out, "web-renamed") {
			t.Errorf("escrow:\n%s", out)
		}
	}

	if n.from >= withDomains {
		n.checkDomain()
		n.checkRevocations()
		n.checkIsolation()
		n.must("", "clients", "show", "replicas")
	}

	if n.from >= withSpareCodes {
		n.checkWrappingKey()
		n.checkRemovedSlot()
		n.checkSealing()
	}

	if n.from >= withExports {
		n.checkExported()
		n.checkRecordOfUse()
		n.checkCreators()
	}

	exported, err := os.ReadFile(n.from.file("audit.jsonl"))
	if err != nil {
		t.Fatal(err)
	}

	var entries []model.Entry
	if err := json.Unmarshal([]byte(n.must("", "audit", "--limit", "1000", "-o", "json")), &entries); err != nil {
		t.Fatal(err)
	}

	slices.Reverse(entries)
	act := "backup.code"
	if n.from < withBackups {
		act = "app.put"
	}
	end := slices.IndexFunc(entries, func(e model.Entry) bool { return e.Act == act })
	if end < 0 || entries[0].Seq != 1 || !bytes.Contains(exported, []byte(entries[end].Hash)) {
		t.Fatalf("the audit log of %d entries does not lead to the exported entry for %s (%d)", len(entries), act, end)
	}

	for i, e := range entries[1:] {
		if e.Hash != e.Chained(entries[i].Hash) {
			t.Fatalf("audit entry %d does not follow the one before", e.Seq)
		}
	}
}
