package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/keyferry/keyferry/internal/dev/testenv"
	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/internal/p11client/agent"
	"github.com/keyferry/keyferry/internal/p11client/cryptoki"
)

// checkAPIToken uses the stored API token over HTTPS.
func (n *releasedNode) checkAPIToken() {
	n.t.Helper()
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	request := noError(http.NewRequestWithContext(n.t.Context(), http.MethodGet, "https://"+n.console()+"/api/v1/whoami", nil))
	request.Header.Set("Authorization", "Bearer "+n.APIToken)
	resp, err := client.Do(request)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK || !bytes.Contains(body, []byte(demoUser)) {
		n.t.Errorf("the API token gets %s: %s", resp.Status, body)
	}
}

// A releasedCall is a request of the released module or agent, and the reply that it got.
type releasedCall struct {
	To             string // "agent" or "node"
	Name           string
	Request, Reply []byte
}

// replayCalls sends the recorded requests of the module to the current agent, which uses the stored enrollment, and those of the
// released agent to the node. The signatures are RSA without randomness, so they have to be the recorded ones.
func (n *releasedNode) replayCalls() {
	dir := n.t.TempDir()
	n.from.unpack(n.t, "client.tar.gz", dir)
	var enrollment struct{ Certificate string }
	if err := json.Unmarshal(noError(os.ReadFile(filepath.Join(dir, "machine", "enrollment.json"))), &enrollment); err != nil {
		n.t.Fatal(err)
	}
	certificate := noError(tls.X509KeyPair([]byte(enrollment.Certificate), []byte(enrollment.Certificate)))
	toNode := n.dialAsClient(certificate)
	socket := filepath.Join(dir, "agent.sock")
	defer n.runAgent(filepath.Join(dir, "machine"), socket)()
	awaitListener(n.t, "unix", socket)
	toAgent := noError(net.Dial("unix", socket))
	defer toAgent.Close()

	number := 0
	for line := range bytes.Lines(noError(os.ReadFile(n.from.file("calls.jsonl")))) {
		var c releasedCall
		if err := json.Unmarshal(line, &c); err != nil {
			n.t.Fatal(err)
		}
		conn, read, facts := toNode, readFrame, frameFacts
		if number++; c.To == "agent" {
			conn, read, facts = toAgent, readModuleReply, moduleFacts
		} else if c.Name == "enroll" { // from another machine
			conn = n.dialAsClient(*noError(p11client.NewCertificate(n.began())))
		}
		conn.SetDeadline(time.Now().Add(time.Minute))
		var reply []byte
		_, err := conn.Write(c.Request)
		if err == nil {
			reply, err = read(conn)
		}
		if err != nil {
			n.t.Fatalf("call %d, %s to the %s: %v", number, c.Name, c.To, err)
		}
		got := facts(c.Name, reply)
		if lost := without(facts(c.Name, c.Reply), got); len(lost) > 0 {
			n.t.Fatalf("call %d, %s to the %s: no longer true:\n\t%s\nnow:\n\t%s\n%q",
				number, c.Name, c.To, strings.Join(lost, "\n\t"), strings.Join(got, "\n\t"), reply)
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

// runAgent runs an agent whose clock stands at the time of the files, while their certificates are valid. Virtual time does not
// pass while a goroutine waits for a socket, so none of the agent's pauses ends.
func (n *releasedNode) runAgent(dir, socket string) (stop func()) {
	stopped := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		testenv.Bubble(n.t, func(t *testing.T) {
			time.Sleep(time.Until(n.began().Add(time.Hour)))
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				<-stopped
				cancel()
			}()
			log := slog.New(slog.NewTextHandler(t.Output(), nil))
			err := agent.Run(ctx, agent.Config{Dir: dir, Socket: socket, Addresses: map[string]string{"node1": n.console()}, Log: log,
				Refuse: cryptoki.Refuse, Token: func(slot p11client.Slot) agent.Handler { return cryptoki.New(slot, log).Serve }})
			if err != nil {
				t.Error(err)
			}
		})
	})
	return func() {
		close(stopped)
		running.Wait()
	}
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

// moduleFacts lists the return value, the numbers of the records, and the results. What a record contains is up to the agent.
func moduleFacts(function string, reply []byte) (facts []string) {
	rest := reply[8:]
	next := func() (number uint64, data []byte) {
		end := 16 + binary.LittleEndian.Uint64(rest[8:])
		number, data, rest = binary.LittleEndian.Uint64(rest), rest[16:end], rest[end:]
		return number, data
	}
	rv, _ := next()
	facts = append(facts, fmt.Sprintf("returns %#x", rv))
	next() // whether it is reusable
	for number, data := next(); number != 0; number, data = next() {
		facts = append(facts, fmt.Sprintf("record %d is kept: %t", number, len(data) > 0))
	}
	for i := 0; len(rest) > 0; i++ {
		switch number, data := next(); function {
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

// variableInFrame matches the fields of which only the type is compared: messages, indexes, addresses, versions and random bytes.
var variableInFrame = anyOf(` head\.3\.2$`, `^(hello|enroll|renew) body\.(7|6\[\]\.2)$`, `^list body\.[13]$`,
	`^(generate|store|rename|destroy) body\.2$`, `^generate body\.1\[\]\.[26]$`, `^random body\.1$`)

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
