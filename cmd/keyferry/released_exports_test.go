package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// The slots that the files have since withExports.
const (
	releasedExchange = "exchange" // has an exported key and an import key
	releasedPrograms = "programs" // has the client with a record, and releasedCreators
	releasedFiles    = "files"    // its key travels in package.keyferry
)

// releasedCreators are the clients that have asked for a non-extractable key, with its label. Only sealer had the right to get one.
var releasedCreators = map[string]string{"sealer": "ordered", "plain": "unmet"}

// A member that is cut off from the other nodes keeps what a forced recovery or a restore ends, and imports a package.
func TestReleasedMember(t *testing.T) { eachRelease(t, withExports, testReleasedMember) }

func testReleasedMember(t *testing.T, r release) {
	dir := t.TempDir()
	r.unpack(t, "member.tar.gz", dir)
	r.unpack(t, "log.tar.gz", filepath.Join(dir, "data", "cluster"))
	n := newReleased(t, r, dir, "node1", plainNode)
	n.startInThePast()

	closed := map[string]string{"suspended": "true", "suspended_by": string(model.OnPurpose), "switched.reason": "The release is done"}
	n.checkFields(closed, "clients", "show", "build")
	n.checkFields(map[string]string{"open.0.recipient_fingerprint": n.Recipient, "open.0.slot": releasedExchange}, "keys", "exports")
	n.checkTwoPersonRule(api.ListSlotPolicySets.Call(t.Context(), api.NewSocketClient(n.socket), api.SlotRef{Slot: "paired"}))

	n.must("", "sync", "verify", r.file("receipt.jws"), "--check", "--owner", filepath.Join(dir, "data", "owner.pem"), "--identity", r.file("audit.jsonl"))

	n.wait("the stored code opens its slot", func() bool { return n.slot(releasedFiles).State == model.Active })
	n.checkFields(map[string]string{"keys.0.label": "carried", "keys.0.result": "imported"}, "sync", "import", r.file("package.keyferry"))
}

// checkFields runs a command, and compares fields of its JSON by their paths.
func (n *releasedNode) checkFields(want map[string]string, args ...string) {
	n.t.Helper()
	answer := exchange{Body: []byte(n.must("", append(args, "-o", "json")...))}
	for path, value := range want {
		if got := answer.get(path); got != value {
			n.t.Errorf("keyferry %s has %s = %q, want %q\n%s", strings.Join(args, " "), path, got, value, answer.Body)
		}
	}
}

// fingerprint returns that of a stored key.
func (n *releasedNode) fingerprint(label string) string {
	n.t.Helper()
	keys := n.from.facts(n.t, "facts.json").Keys
	i := slices.IndexFunc(keys, func(k releasedKey) bool { return k.Label == label })
	if i < 0 {
		n.t.Fatalf("facts.json has no key %s", label)
	}
	return keys[i].Fingerprint
}

func (n *releasedNode) checkExported() {
	n.checkFields(map[string]string{
		"exported.0.key":                   n.fingerprint("given"),
		"exported.0.recipient":             "successor",
		"exported.0.recipient_fingerprint": n.Recipient,
		"exported.0.result":                model.Done,
	}, "keys", "exports")
}

// checkImportKey imports a file that was wrapped for the import key on the stored token.
func (n *releasedNode) checkImportKey() {
	n.wait("the stored code opens its slot", func() bool { return n.slot(releasedExchange).State == model.Active })
	n.must("", "keys", "import", releasedExchange, n.from.file("import.wrapped"), "arrived", "--public-key", n.from.file("import.pub"), "--no-certificate")
	n.wait("the imported key is listed", func() bool { return n.slot(releasedExchange).Keys == 2 })
}

// checkRecordOfUse finds the audit entry of a signature by its bytes.
func (n *releasedNode) checkRecordOfUse() {
	n.checkFields(map[string]string{"record": "true", "suspended": "true"}, "clients", "show", "build")
	if out := n.must("", "audit", "list", "--signature", n.from.file("use.sig"), "--check"); !strings.Contains(out, "client/build") {
		n.t.Errorf("the record of the signature does not name its client:\n%s", out)
	}
}

// checkCreators requires that those clients can still create and use keys.
func (n *releasedNode) checkCreators() {
	for name := range releasedCreators {
		client := answerOf[struct{ Rights []string }](n.loneNode, "clients", "show", name)
		if lost := without([]string{"sign", "create"}, client.Rights); len(lost) > 0 {
			n.t.Errorf("the client %s has lost the rights %v", name, lost)
		}
	}
}

// checkCreatorsEnrollments has each of those clients find its key, with its stored enrollment.
func (n *releasedNode) checkCreatorsEnrollments() {
	dir := n.t.TempDir()
	n.from.unpack(n.t, "client.tar.gz", dir)
	for name, label := range releasedCreators {
		certificate, proof := n.credentials(agent.Config{Dir: filepath.Join(dir, name)})
		listing, err := p11client.OpList.Call(&p11client.Conn{Conn: n.dialAsClient(certificate)}, proof, p11client.List{})
		found := slices.ContainsFunc(listing.Objects, func(o p11client.Object) bool { return o.Class == p11client.PrivateKey && o.Label == label })
		if err != nil || !found {
			n.t.Errorf("the client %s does not find the key %s: %v", name, label, err)
		}
	}
}

// checkClientOrder requires that the upgraded state still has the order of the client that had the right to give one.
func (n *releasedNode) checkClientOrder(s *state.State) {
	key := n.fingerprint(releasedCreators["sealer"])
	for _, order := range s.Seals {
		if order.Slot == releasedPrograms && order.Key == key && order.By == "client/sealer" {
			return
		}
	}
	n.t.Errorf("the order of the client is gone: %+v", s.Seals)
}

// checkTwoPersonRule requires that set to be in force.
func (n *releasedNode) checkTwoPersonRule(sets []approvals.SetView, err error) {
	n.t.Helper()
	inForce := slices.ContainsFunc(sets, func(set approvals.SetView) bool { return set.Name == "two-person" && set.InForce })
	if err != nil || !inForce {
		n.t.Errorf("the two-person rule is not in force: %v\n%+v", err, sets)
	}
}
