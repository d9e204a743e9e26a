package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/cryptoki"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A releasedCall is a request of the released module or agent, and the reply that it got.
type releasedCall struct {
	To             string // "agent" or "node"
	Name           string
	Request, Reply []byte
}

func (n *releasedNode) readCalls(file string) (calls []releasedCall) {
	for line := range bytes.Lines(noError(os.ReadFile(n.from.file(file)))) {
		var c releasedCall
		if err := json.Unmarshal(line, &c); err != nil {
			n.t.Fatal(err)
		}
		calls = append(calls, c)
	}
	return calls
}

// releasedCalls returns the calls that only use keys, and those that change something, with the searches that lead to them.
func (n *releasedNode) releasedCalls() (uses, changes []releasedCall) {
	changing := false
	for _, c := range n.readCalls("calls.jsonl") {
		changing = changing || c.Name == "C_CreateObject"
		if changing && !slices.Contains([]string{"hello", "login", "list", "sign", "decrypt", "random"}, c.Name) {
			changes = append(changes, c)
		} else {
			uses = append(uses, c)
		}
	}
	return uses, changes
}

// storedClients unpacks the directory of the released agent, and the credential of replicas if the release has one.
func (n *releasedNode) storedClients() (enrolled, replica agent.Config) {
	dir := n.t.TempDir()
	n.from.unpack(n.t, "client.tar.gz", dir)
	return agent.Config{Dir: filepath.Join(dir, "machine")}, agent.Config{Credential: filepath.Join(dir, "replicas", "credential.json")}
}

// credentials returns what a client shows to a node.
func (n *releasedNode) credentials(client agent.Config) (tls.Certificate, p11client.Proof) {
	var e struct {
		Certificate string
		Secret      []byte
	}
	if err := json.Unmarshal(noError(os.ReadFile(cmp.Or(client.Credential, filepath.Join(client.Dir, "enrollment.json")))), &e); err != nil {
		n.t.Fatal(err)
	}
	return noError(tls.X509KeyPair([]byte(e.Certificate), []byte(e.Certificate))), p11client.NewProof(e.Secret, []byte(releasedPIN))
}

const releasedPIN = "the PIN of the fixture"

// inThePast runs an agent whose clock stands at a time when the certificates are valid: virtual time does not pass while it waits
// for a socket.
func (n *releasedNode) inThePast(runAgent func()) {
	synctest.Test(n.t, func(*testing.T) {
		time.Sleep(time.Until(n.began().Add(time.Hour)))
		runAgent()
	})
}

// runAgent serves a client until ctx ends. started gets the slot that the agent's token uses.
func (n *releasedNode) runAgent(ctx context.Context, client agent.Config, started func(p11client.Slot)) {
	client.Addresses = map[string]string{"node1": n.console()}
	client.Log = slog.New(slog.NewTextHandler(n.t.Output(), nil))
	client.Refuse = cryptoki.Refuse
	client.Token = func(slot p11client.Slot) agent.Handler {
		started(slot)
		return cryptoki.New(slot, client.Log).Serve
	}

	if err := agent.Run(ctx, client); err != nil {
		n.t.Error(err)
	}
}

// checkEnrollments has the current agent sign with each stored enrollment.
func (n *releasedNode) checkEnrollments() {
	enrolled, replica := n.storedClients()
	n.checkEnrollment(enrolled, "program")
	if n.from >= withDomains {
		n.checkEnrollment(replica, "protected")
	}
}

func (n *releasedNode) checkEnrollment(client agent.Config, label string) {
	client.Socket = filepath.Join(n.t.TempDir(), "agent.sock")
	n.inThePast(func() {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()

		var signing sync.WaitGroup
		defer signing.Wait()

		n.runAgent(ctx, client, func(slot p11client.Slot) {
			signing.Go(func() {
				defer cancel()
				if err := signAsClient(ctx, slot, label); err != nil {
					n.t.Errorf("the stored enrollment cannot use the key %s: %v", label, err)
				}
			})
		})
	})
}

// signAsClient logs in, signs with an RSA key, and verifies the signature.
func signAsClient(ctx context.Context, slot p11client.Slot, label string) error {
	proof, err := slot.Login(ctx, []byte(releasedPIN))
	if err != nil {
		return fmt.Errorf("log in: %w", err)
	}

	objects, err := slot.Objects(ctx)
	if err != nil {
		return fmt.Errorf("list the objects: %w", err)
	}
	i := slices.IndexFunc(objects.All, func(o p11client.Object) bool { return o.Class == p11client.PrivateKey && o.Label == label })
	if i < 0 {
		return fmt.Errorf("it is not among %d objects", len(objects.All))
	}
	key := objects.All[i]

	data := []byte("signed after the upgrade")
	signature, err := slot.Sign(ctx, proof, p11client.Sign{Key: key.Ref, Scheme: p11client.RSAPKCS1, Data: data})
	if err != nil {
		return fmt.Errorf("sign: %w", err)
	}

	public, err := x509.ParsePKIXPublicKey(key.Value)
	if err != nil {
		return fmt.Errorf("read the public key: %w", err)
	}
	return rsa.VerifyPKCS1v15(public.(*rsa.PublicKey), 0, data, signature)
}

// replayUses sends the recorded calls that sign and decrypt. The key is RSA and the padding has no randomness, so the signatures must
// be the recorded ones.
func (n *releasedNode) replayUses() {
	uses, _ := n.releasedCalls()
	enrolled, replica := n.storedClients()
	n.replay(uses, enrolled, n.inThePast)
	n.replay(n.readCalls("replica-calls.jsonl"), replica, n.inThePast)
}

// replayChanges needs a node with the real time, because the replicated state refuses changes once the client has expired.
// It enrolls the client again, and replaces the credentials in the requests.
func (n *releasedNode) replayChanges() {
	newCode := func(args ...string) p11client.EnrollmentCode {
		return noError(p11client.ParseEnrollmentCode(enrollmentCode.FindString(n.must("", args...))))
	}

	n.must("", "clients", "revoke", "program")
	code := newCode("clients", "add", "program", "--slot", demoCA, "--all-keys", "--pkcs11", "--rights", "sign,decrypt,create,create-single,certificates,rename,delete")
	dir := n.t.TempDir()
	if err := (agent.Enrollment{Dir: dir, PIN: releasedPIN}).Run(n.t.Context(), code, func(agent.Enrolled) error { return nil }); err != nil {
		n.t.Fatal(err)
	}

	stored, _ := n.storedClients()
	_, oldProof := n.credentials(stored)
	_, proof := n.credentials(agent.Config{Dir: dir})
	code = newCode("clients", "new-code", "program")
	values := map[string][]byte{"enroll": code.Secret[:], "renew": noError(p11client.NewCertificate(time.Now())).Certificate[0]}

	_, changes := n.releasedCalls()
	for i, c := range changes {
		changes[i].Request = bytes.ReplaceAll(c.Request, oldProof, proof)
		if value := values[c.Name]; value != nil {
			changes[i].Request = withFirstField(changes[i].Request, value)
		}
	}
	n.replay(changes, agent.Config{Dir: dir}, func(runAgent func()) { runAgent() })
}

// replay sends the requests of the module to an agent with the enrollment of client, and the others to the node.
func (n *releasedNode) replay(calls []releasedCall, client agent.Config, around func(runAgent func())) {
	client.Socket = filepath.Join(n.t.TempDir(), "agent.sock")
	ended := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		around(func() {
			ctx, cancel := context.WithCancel(context.Background())
			go func() {
				<-ended
				cancel()
			}()
			n.runAgent(ctx, client, func(p11client.Slot) {})
		})
	})
	defer running.Wait()
	defer close(ended)

	awaitListener(n.t, "unix", client.Socket)
	certificate, _ := n.credentials(client)
	toAgent := noError(net.Dial("unix", client.Socket))
	toNode := n.dialAsClient(certificate)
	defer toAgent.Close()

	for i, c := range calls {
		conn := toNode
		read := readFrame
		facts := frameFacts
		if c.To == "agent" {
			conn = toAgent
			read = readModuleReply
			facts = moduleFacts
		} else if c.Name == "enroll" { // from another machine
			conn = n.dialAsClient(*noError(p11client.NewCertificate(time.Now())))
		}

		conn.SetDeadline(time.Now().Add(time.Minute))
		var reply []byte
		_, err := conn.Write(c.Request)
		if err == nil {
			reply, err = read(conn)
		}
		if err != nil {
			n.t.Fatalf("call %d, %s to the %s: %v", i+1, c.Name, c.To, err)
		}

		if lost := without(facts(c.Name, c.Reply), facts(c.Name, reply)); len(lost) > 0 {
			n.t.Errorf("call %d, %s to the %s: no longer true:\n\t%s\nreply: %.1500q", i+1, c.Name, c.To, strings.Join(lost, "\n\t"), reply)
		}
	}
}

func (n *releasedNode) began() time.Time { return noError(time.Parse(time.RFC3339, n.Time)) }

func (n *releasedNode) dialAsClient(certificate tls.Certificate) net.Conn {
	conn, err := tls.Dial("tcp", n.console(),
		&tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{"keyferry-client/1"}, InsecureSkipVerify: true})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { conn.Close() })
	return conn
}

// The formats are written out here, because the code that reads them is what is checked.

func readModuleReply(r io.Reader) ([]byte, error) {
	return readSized(r, 8, func(b []byte) int { return int(binary.LittleEndian.Uint64(b)) - 8 })
}

func readFrame(r io.Reader) ([]byte, error) {
	return readSized(r, 4, func(b []byte) int { return int(binary.BigEndian.Uint32(b)) })
}

func readSized(r io.Reader, prefix int, size func([]byte) int) ([]byte, error) {
	var b bytes.Buffer
	_, err := io.CopyN(&b, r, int64(prefix))
	if err == nil {
		_, err = io.CopyN(&b, r, int64(size(b.Bytes())))
	}
	return b.Bytes(), err
}

// withFirstField replaces field 1 in the body of a frame.
func withFirstField(frame, value []byte) []byte {
	var head cbor.RawMessage
	var body map[int]any
	noError(cbor.UnmarshalFirst(noError(cbor.UnmarshalFirst(frame[4:], &head)), &body))
	body[1] = value
	rest := slices.Concat(head, noError(cbor.Marshal(body)))
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(rest))), rest...)
}

// moduleFacts lists the return value, the numbers of the records, and the results. What a record contains is up to the agent.
func moduleFacts(function string, reply []byte) (facts []string) {
	rest := reply[8:]
	next := func() (number uint64, data []byte) {
		end := 16 + binary.LittleEndian.Uint64(rest[8:])
		number = binary.LittleEndian.Uint64(rest)
		data = rest[16:end]
		rest = rest[end:]
		return number, data
	}

	rv, _ := next()
	facts = append(facts, fmt.Sprintf("returns %#x", rv))
	next() // whether it is reusable
	for number, data := next(); number != 0; number, data = next() {
		facts = append(facts, fmt.Sprintf("record %d is kept: %t", number, len(data) > 0))
	}

	for i := 0; len(rest) > 0; i++ {
		number, data := next()
		switch function {
		case "C_GetMechanismList", "C_GetMechanismInfo", "C_GenerateKeyPair": // may grow, or is random
			facts = append(facts, fmt.Sprint("result ", i))
		case "C_GetTokenInfo", "C_GenerateRandom":
			facts = append(facts, fmt.Sprintf("result %d has %d bytes", i, len(data)))
		default:
			facts = append(facts, fmt.Sprintf("result %d = %d, %x", i, number, data))
		}
	}

	return facts
}

// variableInFrame matches the fields of which only the type is compared.
var variableInFrame = anyOf(
	` head\.3\.2$`, // the message of an error
	`^(hello|announce) body\.(7|6\[\]\.2)$|^list body\.[13]$|^(generate|store|rename|destroy) body\.2$`, // indexes, versions and addresses
	`^generate body\.1\[\]\.[26]$|^random body\.1$`,                                                     // random
	`^list body\.2\[\]\.[246]$`,                                                                         // recorded after the module's changes
	`^(enroll|renew) body\.(5|7|9|6\[\]\..*)$`,                                                          // answered by a restored node
)

// frameFacts lists the type and the value of each field, by its numbers. The elements of an array share one path.
func frameFacts(op string, frame []byte) (facts []string) {
	var walk func(path string, v any)
	walk = func(path string, v any) {
		facts = append(facts, fmt.Sprintf("%s is %T", path, v))
		switch v := v.(type) {
		case map[any]any:
			for number, field := range v {
				walk(fmt.Sprint(path, ".", number), field)
			}
		case []any:
			for _, element := range v {
				walk(path+"[]", element)
			}
		default:
			if !variableInFrame.MatchString(path) {
				facts = append(facts, fmt.Sprintf("%s = %v", path, v))
			}
		}
	}

	var head, body any
	if rest, err := cbor.UnmarshalFirst(frame[4:], &head); err != nil || cbor.Unmarshal(rest, &body) != nil {
		return []string{"is not CBOR"}
	}

	walk(op+" head", head)
	walk(op+" body", body)
	if fields, ok := head.(map[any]any); ok && fields[uint64(3)] == nil {
		facts = append(facts, "succeeds")
	}
	slices.Sort(facts)
	return slices.Compact(facts)
}
