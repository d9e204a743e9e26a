package restoreflow

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/syncpkg"
)

// This file writes backups that are signed and encrypted like real ones. Only their wrapped keys are zeros, which no HSM would take.

const (
	recoveryCode = "0123-4567-89AB-CDEF-GHJK-MNPQ-RSTV-WXYZ"
	otherCode    = "ZYXW-VTSR-QPNM-KJHG-FEDC-BA98-7654-3210"
)

// must returns a value whose creation can fail only if the test itself is wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func publicOf(code string) []byte { return must(must(backup.ParseCode([]byte(code))).Public()) }
func digestOf(code string) string { return backup.Digest(publicOf(code)) }

// key returns a key pair. The same label gives the same key.
func key(label string) model.Held {
	h := model.Held{Class: model.PrivateKey, Type: "EC P-256", ID: hex.EncodeToString([]byte(label)), Label: label,
		Extractable: true, Sensitive: true, Stored: label, Since: longAgo}
	h.Fingerprint = packaged(h).Fingerprint()
	return h
}

// renamed returns a key with a later label.
func renamed(h model.Held, label string) model.Held {
	h.Label = label
	h.Stored = label
	h.StoredSince = longAgo.Add(time.Minute)
	return h
}

func packaged(h model.Held) syncpkg.Key {
	scalar := sha256.Sum256([]byte(h.ID))
	public := must(x509.MarshalPKIXPublicKey(must(ecdh.P256().NewPrivateKey(scalar[:])).PublicKey()))
	return syncpkg.Key{Class: syncpkg.ClassPrivate, Type: syncpkg.TypeEC, Curve: syncpkg.CurveP256, ID: h.ID, Label: h.Label, Public: public,
		Sensitive: true, Extractable: true, Wrapped: make([]byte, 80)}
}

// point is some point on P-521.
var point = must(must(backup.ParseCode([]byte(recoveryCode))).SharePoint())

// wellFormedLock passes for the lock of a backup key.
var wellFormedLock = must(json.Marshal(hsm.Lock{Public: point, Need: 1,
	Shares: []hsm.Share{{Check: make([]byte, 16), Holders: []hsm.Holder{{Point: point, Ephemeral: point, Wrapped: make([]byte, 40)}}}},
	Boxes:  []hsm.Box{{Shares: []int{0}, Blob: make([]byte, 16)}}}))

// An archive describes a backup. It has the extractable keys that the state lists for its node.
type archive struct {
	state  *state.State
	node   string  // node1 by default
	day    int     // when it was created, by the clock of that node
	code   string  // recoveryCode by default
	id     string  // a new one by default
	signer *signer // that of the node by default
	tokens []slots.Secret
}

func (a archive) write(t *testing.T) []byte {
	t.Helper()
	code := must(backup.ParseCode([]byte(cmp.Or(a.code, recoveryCode))))
	last := a.state.Audit[len(a.state.Audit)-1]
	m := backup.Manifest{
		Cluster: backup.Cluster{ID: a.state.Cluster.ID, Name: a.state.Cluster.Name, Generation: a.state.Cluster.Generation},
		Node:    cmp.Or(a.node, "node1"),
		Created: longAgo.AddDate(0, 0, 1+a.day),
		Program: "test",
		Index:   a.state.Index,
		Audit:   backup.Audit{Seq: last.Seq, Hash: last.Hash},
		Level:   backup.LevelSecret,
		Lock:    wellFormedLock,
	}
	by := cmp.Or(a.signer, signers()[m.Node])
	m.Owner = by.owner
	m.Identity = by.identity
	m.Vouch = must(code.Vouch(m.Cluster.ID, m.Owner))

	staged := must(os.CreateTemp(t.TempDir(), ""))
	defer staged.Close()
	w := must(backup.NewWriter(staged, must(code.Public())))
	w.ID = cmp.Or(a.id, w.ID)
	add := func(p backup.Part, content []byte) {
		err := w.Add(p, func(to io.Writer) error {
			_, err := to.Write(content)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	add(backup.Part{Name: "state", Kind: backup.KindState}, compressed(t, a.state))
	add(backup.Part{Name: "node", Kind: backup.KindNode}, must(json.Marshal(backups.Secrets{Node: m.Node, Slots: a.tokens})))
	for i, label := range slices.Sorted(maps.Keys(a.state.Keys)) {
		var keys []syncpkg.Key
		for _, h := range a.state.Keys[label][m.Node].List().All() {
			if h.Extractable {
				keys = append(keys, packaged(h))
			}
		}
		if len(keys) > 0 {
			add(backup.Part{Name: fmt.Sprint("slot-", i), Kind: backup.KindKeys, Slot: label, Keys: len(keys)}, seal(m, label, keys, code, by.key))
		}
	}

	var file bytes.Buffer
	must(w.Finish(&file, m, by.key))
	return file.Bytes()
}

// A signer is the identity of a node, with its owner's certificate.
type signer struct {
	key             *ecdsa.PrivateKey
	owner, identity []byte
}

func newSigner(node string) *signer {
	ownerKey := must(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))
	s := &signer{key: must(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))}
	request := must(identity.ParseRequest(must(identity.Request(node, "1", s.key))))

	s.owner = must(identity.OwnerCertificate("model", ownerKey, longAgo))
	s.identity = must(identity.Certificate(request, must(x509.ParseCertificate(s.owner)), ownerKey, longAgo))
	return s
}

// signers are created once, because that takes longer than writing a backup.
var signers = sync.OnceValue(func() map[string]*signer {
	return map[string]*signer{"node1": newSigner("node1"), "node2": newSigner("node2")}
})

func compressed(t *testing.T, s *state.State) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := cmp.Or(s.WriteBackup(z), z.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func seal(m backup.Manifest, label string, keys []syncpkg.Key, code *backup.Code, by *ecdsa.PrivateKey) []byte {
	header := syncpkg.Header{ID: syncpkg.NewID(), Cluster: m.Cluster.ID, Source: m.Node, Slot: label, Created: m.Created, Expires: m.Created.Add(time.Hour)}
	content := syncpkg.Content{Scheme: syncpkg.SchemeECDHP521, Ephemeral: point, Keys: keys,
		PackageKeys: []syncpkg.PackageKey{{Receiver: backups.Receiver, Wrapped: make([]byte, 40)}}}
	return must(syncpkg.Seal(header, content, []syncpkg.Recipient{{Node: backups.Receiver, Key: must(code.Key()).PublicKey()}}, by))
}
