package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/terminaltest"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/nodetest"
)

func emptyNodeWithTPM(t *testing.T, name string) *loneNode {
	t.Helper()
	dir := t.TempDir()
	n := configured(t, dir, name, hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(c *config.File, _ int) { c.Seal.TPM = nodetest.StartTPM(t) })
	n.start()
	return n
}

var shownRecoveryCode = regexp.MustCompile(`(\w{4}(?:-\w{4}){7})\r\nWrite this recovery code`)

// converse runs a command at a terminal, and gives the answers to its questions in order. It also types a recovery code back.
func (n *loneNode) converse(answers []string, args ...string) (string, error) {
	terminal, person := terminaltest.Open(n.t)
	question := regexp.MustCompile(`(\[Y/n\]|Invitation:|node key[^\n:]*:|Repeat it:|(?P<code>[Rr]ecovery code[^\n:.]*:)) $`)

	screen := make(chan string)
	go func() {
		var seen []byte
		for in := bufio.NewReader(person); !bytes.HasSuffix(seen, []byte{0}); {
			b, err := in.ReadByte()
			if err != nil {
				break
			}

			seen = append(seen, b)
			switch asked := question.FindSubmatch(seen); {
			case asked == nil:
			case asked[question.SubexpIndex("code")] != nil:
				person.Write(append(shownRecoveryCode.FindSubmatch(seen)[1], '\n'))
			case len(answers) == 0:
				n.t.Errorf("an unexpected question:\n%s", seen)
				io.WriteString(person, "n\n")
			default:
				io.WriteString(person, answers[0]+"\n")
				answers = answers[1:]
			}
		}
		screen <- string(seen)
	}()

	err := newApp(terminal, terminal, terminal).run(n.t.Context(), append([]string{"--socket", n.socket}, args...))
	terminal.Write([]byte{0})
	seen := <-screen
	if len(answers) > 0 {
		n.t.Errorf("%d questions were not asked:\n%s", len(answers), seen)
	}
	return seen, err
}

func (n *loneNode) says(answers []string, args string, wanted ...string) {
	n.t.Helper()
	seen, err := n.converse(answers, strings.Fields(args)...)
	if err != nil {
		n.t.Fatalf("%s: %v\n%s", args, err, seen)
	}

	for _, text := range wanted {
		if !strings.Contains(seen, text) {
			n.t.Errorf("%s does not say %q:\n%s", args, text, seen)
		}
	}
}

func (n *loneNode) protectedBy(want string) {
	n.t.Helper()
	var s api.Status
	if err := json.Unmarshal([]byte(n.must("", "status", "-o", "json")), &s); err != nil || s.Sealing.Protector != want {
		n.t.Errorf("%s is protected by %q, want %q: %v", s.Node, s.Sealing.Protector, want, err)
	}
}

func (n *loneNode) invitesTwo() (node2, node3 string) {
	n.t.Helper()
	var made []api.Invitation
	if err := json.Unmarshal([]byte(n.must("", "nodes", "invite", "node2", "node3", "-o", "json")), &made); err != nil || len(made) != 2 {
		n.t.Fatalf("%d invitations, %v", len(made), err)
	}
	return made[0].Whole, made[1].Whole
}

// TestSetupLeadsThroughTheChoices: init asks in order, and the nodes that join follow it, or say why they cannot.
func TestSetupLeadsThroughTheChoices(t *testing.T) {
	t.Parallel()
	one, two, three := emptyNodeWithTPM(t, "node1"), emptyNodeWithTPM(t, "node2"), emptyNode(t, "node3")

	if _, err := one.converse([]string{"n"}, "init", "--name", "My PKI"); err == nil || !strings.Contains(err.Error(), "init --name 'My PKI' --identity") {
		t.Fatalf("with an offline owner key: %v", err)
	}
	one.says([]string{"", "", ""}, "init", "owner key on this node", "Create it now", "stored codes are lost", "the TPM of this machine protects")
	one.protectedBy(model.ByTPM)

	one.refuses("named twice", "", "nodes", "invite", "node2", "node2")
	one.refuses("node name", "", "nodes", "invite", "node2", "Node 3")
	second, third := one.invitesTwo()
	two.must(second+"\n", "join")
	two.protectedBy(model.ByTPM)
	three.says([]string{third}, "join", "not protected: other nodes use their TPM, but this node has no TPM")
	three.protectedBy(model.ByFile)
}

// TestOneActionForAllNodes: a cluster that began without a TPM gets it in one command, which weakens no node.
func TestOneActionForAllNodes(t *testing.T) {
	t.Parallel()
	const passphrase = "a passphrase of some length"
	one, two, three := emptyNodeWithTPM(t, "node1"), emptyNodeWithTPM(t, "node2"), emptyNodeWithTPM(t, "node3")

	one.says([]string{"y", "n"}, "init", "Once you have the recovery code")
	second, third := one.invitesTwo()
	two.must(second+"\n", "join")
	two.protectedBy(model.ByFile)

	two.must(passphrase+"\n", "protect", "passphrase")
	three.says([]string{third, "y", passphrase, passphrase}, "join", "Choose one now")
	three.protectedBy(model.ByPassphrase)
	two.must("", "protect", "file")

	one.wait("all nodes answer", func() bool { _, err := one.keyferry("", "reload", "--node", "all"); return err == nil })
	one.refuses("only with tpm", "", "protect", "file", "--node", "all")
	one.refuses("not succeeded on node3", "", "protect", "tpm", "--node", "all")
	one.must("", "protect", "tpm", "--node", "node1,node2")
	one.protectedBy(model.ByTPM)
	two.protectedBy(model.ByTPM)
	three.protectedBy(model.ByPassphrase)

	socket := api.NewSocketClient(one.socket)
	if _, err := api.SetProtection.Call(t.Context(), socket.On("node2"), api.SetProtectionRequest{By: model.ByFile}); err == nil {
		t.Error("another node has weakened the protection")
	}
	if _, err := api.RenewIdentity.Call(t.Context(), socket.On("node2"), api.RenewIdentityRequest{NewKey: true}); err == nil {
		t.Error("another node has replaced the identity key")
	}

	one.must("", "identity", "renew", "--node", "all")
	for _, name := range []string{"node1", "node2", "node3"} {
		one.wait(name+" is renewed", func() bool {
			return regexp.MustCompile(`identity\.renew.*node/` + name).MatchString(one.must("", "audit", "list"))
		})
	}

	two.consents()
	one.refuses("not succeeded on node2", "", "reload", "--node", "all")
}

// consents has root allow an address and refuse other nodes, which the running daemon applies.
func (n *loneNode) consents() {
	n.t.Helper()
	before, _ := os.ReadFile(n.conf)
	n.refuses("without a scheme", "", "configure", "--config", n.conf, "--allow", "https://mail.example.com")
	if after, _ := os.ReadFile(n.conf); !bytes.Equal(before, after) {
		n.t.Error("a wrong address has changed the file")
	}

	out := n.must("", "configure", "--config", n.conf, "--allow", "mail.example.com:587,/mnt/nas", "--refuse-forwarded")
	if !strings.Contains(out, "Applied: allowed_addresses, webconf.refuse_forwarded.") {
		n.t.Errorf("the daemon has not applied it:\n%s", out)
	}
}
