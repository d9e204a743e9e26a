//go:build ignore

// Record prints the lines of calls.jsonl. create.sh builds it in the source of c22d4f5, so the frames are those of that release.
//
//	record module SOCKET AGENT   passes the calls of the PKCS#11 module from SOCKET to the socket of an agent
//	record read DIR PIN          sends the operations that change nothing to node1, as the client that is enrolled in DIR
//	record change DIR PIN CODE   sends the other operations
package main

import (
	"bytes"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/remote"
	"github.com/keyferry/keyferry/pubkey"
)

func main() {
	if os.Args[1] == "module" {
		module(os.Args[2], os.Args[3])
		return
	}
	c := connect(os.Args[2], os.Args[3])
	if os.Args[1] == "read" {
		c.read()
	} else {
		c.change(must(remote.ParseEnrollmentCode(os.Args[4])))
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func save(to, name string, request, reply []byte) {
	must(0, json.NewEncoder(os.Stdout).Encode(struct {
		To      string `json:"to"`
		Name    string `json:"name"`
		Request []byte `json:"request"`
		Reply   []byte `json:"reply"`
	}{to, name, request, reply}))
}

// module serves one connection at a time. It leaves out repetitions, and all that follows the creation of a key.
func module(socket, agent string) {
	listener, seen, ended := must(net.Listen("unix", socket)), map[string]bool{}, false
	for {
		from, to := must(listener.Accept()), must(net.Dial("unix", agent))
		for request := message(from); request != nil; request = message(from) {
			must(to.Write(request))
			reply := message(to)
			name := string(request[24:][:binary.NativeEndian.Uint64(request[16:])])
			if both := string(request) + string(reply); !seen[both] && !ended {
				seen[both], ended = true, name == "C_GenerateKeyPair"
				save("agent", name, request, reply)
			}
			must(from.Write(reply))
		}
		from.Close()
		to.Close()
	}
}

// message returns nil at the end of a connection.
func message(r io.Reader) []byte {
	length := make([]byte, 8)
	if _, err := io.ReadFull(r, length); err != nil {
		return nil
	}
	rest := make([]byte, binary.NativeEndian.Uint64(length)-8)
	must(io.ReadFull(r, rest))
	return append(length, rest...)
}

// A client keeps what it receives.
type client struct {
	net.Conn
	received bytes.Buffer
	proof    remote.Proof
}

func (c *client) Read(b []byte) (int, error) { return io.TeeReader(c.Conn, &c.received).Read(b) }

func connect(dir, pin string) *client {
	var e struct {
		Nodes       []remote.Node
		Secret      []byte
		Certificate string
	}
	must(0, json.Unmarshal(must(os.ReadFile(dir+"/enrollment.json")), &e))
	pair := must(tls.X509KeyPair([]byte(e.Certificate), []byte(e.Certificate)))
	return &client{Conn: must(remote.Dial(context.Background(), e.Nodes[0], &pair)).Conn, proof: remote.NewProof(e.Secret, []byte(pin))}
}

// call records one operation, which must end with a code.
func call[Request, Reply any](c *client, op remote.Op[Request, Reply], request Request, want remote.Code) Reply {
	c.received.Reset()
	reply, err := op.Call(&remote.Conn{Conn: c}, c.proof, request)
	if remote.CodeOf(err) != want {
		log.Fatalf("%s: %v (%s)", op.Name, err, remote.CodeOf(err))
	}
	save("node", op.Name, must(op.Encode(c.proof, request)), c.received.Bytes())
	return reply
}

func programKey(l remote.Listing) remote.Object {
	return l.Objects[slices.IndexFunc(l.Objects, func(o remote.Object) bool { return o.Class == remote.PrivateKey && o.Label == "program" })]
}

func (c *client) read() {
	call(c, remote.OpHello, remote.None{}, "")
	call(c, remote.OpLogin, remote.None{}, "")
	key, digest := programKey(call(c, remote.OpList, remote.List{Known: "earlier"}, "")), bytes.Repeat([]byte{7}, 32)
	call(c, remote.OpSign, remote.Sign{Key: key.Ref, Scheme: remote.RSAPKCS1, Data: digest}, "")
	call(c, remote.OpSign, remote.Sign{Key: key.Ref, Scheme: remote.RSAPSS, Data: digest, Hash: crypto.SHA256}, "")
	call(c, remote.OpSign, remote.Sign{Key: key.Ref, Scheme: remote.RSAPSS, Data: digest, Hash: crypto.SHA256, Salt: 1000}, remote.Invalid)
	public := must(x509.ParsePKIXPublicKey(key.Value)).(*rsa.PublicKey)
	ciphertext := must(rsa.EncryptOAEP(sha1.New(), rand.Reader, public, []byte("secret"), nil))
	call(c, remote.OpDecrypt, remote.Decrypt{Key: key.Ref, Scheme: remote.RSAOAEP, Data: ciphertext, Hash: crypto.SHA1, MGFHash: crypto.SHA1}, "")
	call(c, remote.OpRandom, remote.Random{Length: 8}, "")
}

func (c *client) change(code remote.EnrollmentCode) {
	key := programKey(must(remote.OpList.Call(&remote.Conn{Conn: c}, c.proof, remote.List{})))
	call(c, remote.OpRename, remote.Rename{Request: remote.RequestID{1}, Class: remote.PrivateKey, Ref: key.Ref, Label: "renamed", ID: []byte{0x12}}, "")
	certificate := remote.Object{Class: remote.Certificate, Label: "renamed", ID: []byte{0x12}, Value: must(os.ReadFile("last.crt"))}
	call(c, remote.OpStore, remote.Store{Request: remote.RequestID{2}, Object: certificate}, "")
	call(c, remote.OpDestroy, remote.Destroy{Request: remote.RequestID{3}, Class: remote.PrivateKey, Ref: key.Ref}, "")
	call(c, remote.OpKeep, remote.Keep{Request: remote.RequestID{4}, Key: key.Ref, Label: "kept", ID: []byte{0x13}}, remote.NoKey)
	call(c, remote.OpGenerate, remote.Generate{Request: remote.RequestID{5}, Type: pubkey.EC, Curve: "P-256", Usage: remote.UseSign,
		Label: "last", ID: []byte{0x14}, PublicLabel: "last", PublicID: []byte{0x14}}, "")
	call(c, remote.OpRenew, remote.Renew{Certificate: must(remote.NewCertificate(time.Now())).Certificate[0]}, "")
	c.Conn = must(remote.Dial(context.Background(), code.Node(), must(remote.NewCertificate(time.Now())))).Conn
	call(c, remote.OpEnroll, remote.Enroll{Secret: code.Secret[:], Machine: "fixture"}, "")
}
