//go:build ignore

// Record prints the lines of calls.jsonl. create.sh builds it in the source of cc8d90b7, so the frames are those of that release.
//
//	record module SOCKET AGENT   passes the calls of the PKCS#11 module from SOCKET to the socket of an agent
//	record read FILE PIN         sends the operations that change nothing to node1, as the client with the enrollment in FILE
//	record change FILE PIN CODE  sends the other operations
//	record replica FILE PIN      announces a replica with the credential in FILE, and encrypts
//
// It also makes a request that pkcs11-tool cannot make, and prints nothing for it.
//
//	record generate MODULE PIN LABEL  creates a key pair with CKA_EXTRACTABLE=false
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
	"encoding/asn1"
	"encoding/binary"
	"encoding/json"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

func main() {
	if os.Args[1] == "module" {
		module(os.Args[2], os.Args[3])
		return
	}
	if os.Args[1] == "generate" {
		generate(os.Args[2], os.Args[3], os.Args[4])
		return
	}

	c := connect(os.Args[2], os.Args[3])
	switch os.Args[1] {
	case "read":
		c.read()
	case "replica":
		c.replica()
	case "change":
		c.change(must(p11client.ParseEnrollmentCode(os.Args[4])))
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

func generate(library, pin, label string) {
	p := pkcs11.New(library)
	must(0, p.Initialize())
	session := must(p.OpenSession(must(p.GetSlotList(true))[0], pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION))
	must(0, p.Login(session, pkcs11.CKU_USER, pin))

	attribute := pkcs11.NewAttribute
	both := []*pkcs11.Attribute{attribute(pkcs11.CKA_TOKEN, true), attribute(pkcs11.CKA_LABEL, label), attribute(pkcs11.CKA_ID, label)}
	p256 := must(asn1.Marshal(asn1.ObjectIdentifier{1, 2, 840, 10045, 3, 1, 7}))
	public := append(slices.Clone(both), attribute(pkcs11.CKA_EC_PARAMS, p256), attribute(pkcs11.CKA_VERIFY, true))
	private := append(slices.Clone(both), attribute(pkcs11.CKA_SIGN, true), attribute(pkcs11.CKA_EXTRACTABLE, false))
	_, _, err := p.GenerateKeyPair(session, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_EC_KEY_PAIR_GEN, nil)}, public, private)
	must(0, err)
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
	proof    p11client.Proof
}

func (c *client) Read(b []byte) (int, error) { return io.TeeReader(c.Conn, &c.received).Read(b) }

func connect(file, pin string) *client {
	var e struct {
		Nodes       []p11client.Node
		Secret      []byte
		Certificate string
	}
	must(0, json.Unmarshal(must(os.ReadFile(file)), &e))
	pair := must(tls.X509KeyPair([]byte(e.Certificate), []byte(e.Certificate)))
	return &client{Conn: must(p11client.Dial(context.Background(), e.Nodes[0], &pair)).Conn, proof: p11client.NewProof(e.Secret, []byte(pin))}
}

// call records one operation, which must end with a code.
func call[Request, Reply any](c *client, op p11client.Op[Request, Reply], request Request, want p11client.Code) Reply {
	c.received.Reset()
	reply, err := op.Call(&p11client.Conn{Conn: c}, c.proof, request)
	if p11client.CodeOf(err) != want {
		log.Fatalf("%s: %v (%s)", op.Name, err, p11client.CodeOf(err))
	}
	save("node", op.Name, must(op.Encode(c.proof, request)), c.received.Bytes())
	return reply
}

func programKey(l p11client.Listing) p11client.Object {
	return l.Objects[slices.IndexFunc(l.Objects, func(o p11client.Object) bool { return o.Class == p11client.PrivateKey && o.Label == "program" })]
}

func (c *client) read() {
	call(c, p11client.OpHello, p11client.None{}, "")
	call(c, p11client.OpLogin, p11client.None{}, "")
	key, digest := programKey(call(c, p11client.OpList, p11client.List{Known: "earlier"}, "")), bytes.Repeat([]byte{7}, 32)
	call(c, p11client.OpSign, p11client.Sign{Key: key.Ref, Scheme: p11client.RSAPKCS1, Data: digest}, "")
	call(c, p11client.OpSign, p11client.Sign{Key: key.Ref, Scheme: p11client.RSAPSS, Data: digest, Hash: crypto.SHA256}, "")
	call(c, p11client.OpSign, p11client.Sign{Key: key.Ref, Scheme: p11client.RSAPSS, Data: digest, Hash: crypto.SHA256, Salt: 1000}, p11client.Invalid)
	public := must(x509.ParsePKIXPublicKey(key.Value)).(*rsa.PublicKey)
	ciphertext := must(rsa.EncryptOAEP(sha1.New(), rand.Reader, public, []byte("secret"), nil))
	call(c, p11client.OpDecrypt, p11client.Decrypt{Key: key.Ref, Scheme: p11client.RSAOAEP, Data: ciphertext, Hash: crypto.SHA1, MGFHash: crypto.SHA1}, "")
	call(c, p11client.OpRandom, p11client.Random{Length: 8}, "")
}

func (c *client) replica() {
	call(c, p11client.OpAnnounce, p11client.Announce{ID: "0123456789abcdef", Name: "fixture"}, "")
	objects := call(c, p11client.OpList, p11client.List{Secrets: true}, "").Objects
	key := objects[slices.IndexFunc(objects, func(o p11client.Object) bool { return o.Label == "unseal" })]
	call(c, p11client.OpSecret, p11client.Secret{Key: key.Ref, Scheme: p11client.AESGCM, Data: []byte("secret"),
		IV: []byte("twelve bytes"), AAD: []byte("context"), Tag: 16}, "")
}

func (c *client) change(code p11client.EnrollmentCode) {
	key := programKey(must(p11client.OpList.Call(&p11client.Conn{Conn: c}, c.proof, p11client.List{})))
	call(c, p11client.OpRename, p11client.Rename{Request: p11client.RequestID{1}, Class: p11client.PrivateKey, Ref: key.Ref, Label: "renamed", ID: []byte{0x12}}, "")
	certificate := p11client.Object{Class: p11client.Certificate, Label: "renamed", ID: []byte{0x12}, Value: must(os.ReadFile("last.crt"))}
	call(c, p11client.OpStore, p11client.Store{Request: p11client.RequestID{2}, Object: certificate}, "")
	call(c, p11client.OpDestroy, p11client.Destroy{Request: p11client.RequestID{3}, Class: p11client.PrivateKey, Ref: key.Ref}, "")
	call(c, p11client.OpKeep, p11client.Keep{Request: p11client.RequestID{4}, Key: key.Ref, Label: "kept", ID: []byte{0x13}}, p11client.NoKey)
	call(c, p11client.OpGenerate, p11client.Generate{Request: p11client.RequestID{5}, Type: pubkey.EC, Curve: "P-256", Usage: p11client.UseSign,
		Label: "last", ID: []byte{0x14}, PublicLabel: "last", PublicID: []byte{0x14}}, "")
	call(c, p11client.OpRenew, p11client.Renew{Certificate: must(p11client.NewCertificate(time.Now())).Certificate[0]}, "")
	c.Conn = must(p11client.Dial(context.Background(), code.Node(), must(p11client.NewCertificate(time.Now())))).Conn
	call(c, p11client.OpEnroll, p11client.Enroll{Secret: code.Secret[:], Machine: "fixture"}, "")
}
