package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// A cardCustodian has an account, a passphrase and an emulated PIV card.
type cardCustodian struct {
	demoPerson
	card *pivcard.Card
}

func (k cardCustodian) passphrase() string { return strings.TrimSpace(passphraseOf(k.name)) }

// addPerson creates an account, which has a temporary password.
func addPerson(t *testing.T, socket, name string, roles ...string) demoPerson {
	t.Helper()
	args := []string{"people", "add", name, "-o", "json"}
	for _, role := range roles {
		args = append(args, "--role", role)
	}
	var made struct {
		Password string `json:"temporary_password"`
	}
	out, err := commandLine(socket, "", args...)
	if err != nil || json.Unmarshal([]byte(out), &made) != nil {
		t.Fatalf("keyferry %v: %v\n%s", args, err, out)
	}
	return demoPerson{name, made.Password}
}

// A cardReader is the reader of one machine, behind the real pcscd and OpenSC.
type cardReader struct {
	*pivcard.Readers
	t *testing.T
}

func newCardReader(t *testing.T) cardReader { return cardReader{pivcard.Start(t), t} }

// keyferry runs a command on that machine, while a card is inserted. It needs a process, because each finds its pcscd only once.
func (r cardReader) keyferry(k cardCustodian, in string, args ...string) (string, error) {
	r.t.Helper()
	r.Insert(r.t, 0, k.card)
	defer r.Remove(r.t, 0)
	var out, errs bytes.Buffer
	cmd := exec.Command(os.Args[0], append(args, "--module", pivcard.OpenSC(r.t))...)
	cmd.Env = r.Environ()
	cmd.Stdin = strings.NewReader(in + k.card.PIN() + "\n")
	cmd.Stdout = &out
	cmd.Stderr = &errs
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%w: %s", err, &errs)
	}
	return out.String(), nil
}

// of returns how a custodian answers requests at this reader.
func (r cardReader) of(k cardCustodian) func(request string) string {
	return func(request string) string {
		r.t.Helper()
		answer, err := r.keyferry(k, request, "card", "answer")
		if err != nil {
			r.t.Fatalf("the card of %s does not answer: %v", k.name, err)
		}
		return answer
	}
}

// A cardCluster is three real daemons and three custodians. The first node has a reader, and another is at a desk.
type cardCluster struct {
	t                *testing.T
	nodes            []*cardNode
	reader, desk     cardReader
	anna, bert, cleo cardCustodian
	keys             map[string]*ecdsa.PublicKey // of the one key in each slot
	logs             []string                    // of every daemon that was started
}

// A cardNode is a node of a cardCluster.
type cardNode struct {
	*loneNode
	name, dir string
	session   *visitor // of anna
}

func (n *cardNode) data() string { return filepath.Join(n.dir, "data") }
func (n *cardNode) url() string  { return "https://" + n.console() }

func (n *cardNode) running() bool {
	select {
	case <-n.daemon.done:
		return false
	default:
		return true
	}
}

// newCardCluster has custodians with passphrases, whose cards are not registered yet.
func newCardCluster(t *testing.T) *cardCluster {
	c := &cardCluster{t: t, reader: newCardReader(t), desk: newCardReader(t), keys: map[string]*ecdsa.PublicKey{}}
	first := c.machine("node1", &config.Cards{Module: pivcard.OpenSC(t), Env: c.reader.Env})
	first.must("", "init", "--name", "pki")

	c.nodes = append(c.nodes, first)
	for _, name := range []string{"node2", "node3"} {
		n := c.machine(name, nil)
		var invitation node.Invitation
		c.read(first, &invitation, "nodes", "invite", name)
		n.must(invitation.Text()+"\n", "join")
		c.nodes = append(c.nodes, n)
	}

	custodian := func(name string, curve elliptic.Curve, pin string, roles ...string) cardCustodian {
		k := cardCustodian{addPerson(t, first.socket, name, append(roles, "crypto-user")...), pivcard.NewCard(t, curve, pin)}
		enroll(t, first.url(), k.demoPerson, k.passphrase())
		return k
	}

	// The PINs have letters, so that no file contains one by chance.
	c.anna = custodian("anna", elliptic.P256(), "Kq7zW2xm", "security-officer")
	c.bert = custodian("bert", elliptic.P384(), "Vj4nY8rp")
	c.cleo = custodian("cleo", elliptic.P256(), "Hs9wL3tg")
	return c
}

func (c *cardCluster) custodians() []cardCustodian { return []cardCustodian{c.anna, c.bert, c.cleo} }

// machine starts a daemon with an empty HSM.
func (c *cardCluster) machine(name string, cards *config.Cards) *cardNode {
	dir := c.t.TempDir()
	n := &cardNode{name: name, dir: dir}
	n.loneNode = configured(c.t, dir, name, hsmtest.SoftHSM(c.t, filepath.Join(dir, "softhsm")), func(f *config.File, _ int) { f.Cards = cards })
	c.start(n)
	return n
}

func (c *cardCluster) start(nodes ...*cardNode) {
	c.t.Helper()
	for _, n := range nodes {
		how := []string{"serve", "--config", n.conf}
		if len(stepsLeft(n.conf)) > 0 {
			how = []string{"serve-until", n.conf}
		}
		n.daemon = startDaemon(c.t, how...)
		n.session = nil
		n.wait(n.name+" answers", func() bool { _, err := n.keyferry("", "status"); return err == nil })
		c.logs = append(c.logs, n.daemon.cmd.Stdout.(*os.File).Name())
	}
}

// read runs a command on a node, and decodes its output.
func (c *cardCluster) read(n *cardNode, result any, args ...string) {
	c.t.Helper()
	if err := json.Unmarshal([]byte(n.must("", append(args, "-o", "json")...)), result); err != nil {
		c.t.Fatalf("keyferry %v: %v", args, err)
	}
}

// needs waits until a node knows that custodians are asked for this in a slot, and for nothing else: "node purpose".
func (c *cardCluster) needs(at *cardNode, slot string, want ...string) {
	c.t.Helper()
	var got []string
	slices.Sort(want)
	if !await.Within(time.Minute, func() bool {
		var list []api.CustodianNeed
		c.read(at, &list, "custodians", "needs")
		got = nil
		for _, need := range list {
			if need.Slot == slot {
				got = append(got, need.Node+" "+need.Purpose)
			}
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	}) {
		c.t.Fatalf("%s says that slot %s needs %q, want %q\n%s", at.name, slot, got, want, at.must("", "slots"))
	}
}

// majority waits until all nodes that run have a majority, and see each other.
func (c *cardCluster) majority() {
	c.t.Helper()
	running := slices.DeleteFunc(slices.Clone(c.nodes), func(n *cardNode) bool { return !n.running() })
	for _, n := range running {
		n.wait(n.name+" has a majority, and sees the others", func() bool {
			var s api.Status
			c.read(n, &s, "status")
			online := 0
			for _, other := range s.Nodes {
				if other.Answers && other.Status == string(model.Connected) {
					online++
				}
			}
			return s.Quorum && online == len(running)
		})
	}
}

// passphraseSlots creates slots with a key on all nodes, and gives them to 2 of the 3 custodians, who have no cards yet.
func (c *cardCluster) passphraseSlots(slots ...string) {
	c.t.Helper()
	first := c.nodes[0]
	c.majority()
	for _, slot := range slots {
		first.must("", "slots", "create", slot)
		first.must("", "keys", "create", slot, "--label", "root")
		first.must("", "wait", "--slot", slot, "--label", "root", "--nodes", "3")
		c.keys[slot] = c.signer(first, slot)
		first.must("", "slots", "custodians", slot, "--threshold", "2", "--holders", "anna,bert,cleo")
		c.needs(first, slot, "node1 switch", "node2 switch", "node3 switch")
	}

	c.passphrases(first, c.anna, c.cleo)
	for _, slot := range slots {
		c.needs(first, slot)
	}
}

func (c *cardCluster) requireCards(slot string) {
	c.t.Helper()
	c.nodes[0].must("", "slots", "custodians", slot, "--threshold", "2", "--holders", "anna,bert,cleo", "--cards")
}

// passphrases has custodians enter their passphrases on a node.
func (c *cardCluster) passphrases(at *cardNode, who ...cardCustodian) {
	c.t.Helper()
	for _, k := range who {
		out, err := at.keyferry(k.passphrase()+"\n", "slots", "contribute", "--as", k.name)
		c.taken("the passphrase of "+k.name, out, err)
	}
}

// taken requires that "slots contribute" has succeeded, apart from the nodes that do not run.
func (c *cardCluster) taken(what, out string, err error) {
	c.t.Helper()
	c.t.Logf("%s:\n%s", what, out)
	offline := 0
	for _, n := range c.nodes {
		if !n.running() && strings.Contains(squeezed(out), n.name+" "+acts.Unreachable) {
			offline++
		}
	}
	if err != nil && !strings.HasPrefix(err.Error(), fmt.Sprintf("%d of ", offline)) {
		c.t.Fatalf("%s: %v", what, err)
	}
}

// give asks a node for a request to a custodian's card, and pastes an answer.
func (c *cardCluster) give(at *cardNode, k cardCustodian, ask func(request string) string) (string, error) {
	c.t.Helper()
	out, err := answered(at.socket, "", ask, "slots", "contribute", "--as", k.name, "--desk")
	results, _, _ := strings.Cut(out, "Give this request")
	return results, err
}

// cards has custodians answer at the desk, and returns the last answer.
func (c *cardCluster) cards(at *cardNode, who ...cardCustodian) (answer string) {
	c.t.Helper()
	for _, k := range who {
		out, err := c.give(at, k, func(request string) string { answer = c.desk.of(k)(request); return answer })
		c.taken("the card of "+k.name, out, err)
	}
	return answer
}

// registerAtDesk registers a custodian's card, which answers at the desk.
func (c *cardCluster) registerAtDesk(k cardCustodian) {
	c.t.Helper()
	if out, err := answered(c.nodes[0].socket, k.own()+"\n"+k.passphrase()+"\n", c.desk.of(k), "custodians", "cards", "add", k.name); err != nil {
		c.t.Fatalf("registering the card of %s: %v\n%s", k.name, err, out)
	}
}

// signer has the key of a slot sign a certificate request on a node, verifies the signature, and returns the public key.
func (c *cardCluster) signer(n *cardNode, slot string) *ecdsa.PublicKey {
	c.t.Helper()
	block, _ := pem.Decode([]byte(n.must("", "keys", "request", slot, "root", "--purpose", "ca", "--name", "Signed on "+n.name, "--confirm")))
	if block == nil {
		c.t.Fatal("the request is not in PEM")
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		c.t.Fatal(err)
	}
	if err := request.CheckSignature(); err != nil || request.Subject.CommonName != "Signed on "+n.name {
		c.t.Fatalf("the signature of %s on %s: %v", n.name, request.Subject, err)
	}
	return request.PublicKey.(*ecdsa.PublicKey)
}

// signs requires that a slot is open on nodes, and that its first key signs there.
func (c *cardCluster) signs(slot string, nodes ...*cardNode) {
	c.t.Helper()
	for _, n := range nodes {
		n.wait(n.name+" has listed the keys of "+slot, func() bool { v := n.slot(slot); return v.State == model.Active && !v.Listed.IsZero() })
		if !c.signer(n, slot).Equal(c.keys[slot]) {
			c.t.Errorf("%s signs with another key", n.name)
		}
	}
}

// closed requires that a slot is closed on nodes.
func (c *cardCluster) closed(after, slot string, nodes ...*cardNode) {
	c.t.Helper()
	for _, n := range nodes {
		if v := n.slot(slot); v.State != model.Down {
			c.t.Fatalf("after %s, slot %s is %s on %s", after, slot, v.State, n.name)
		}
	}
}
