package cryptoki

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

const pin = "the PIN"

// A memorySlot stands in for the nodes, so that tests can count requests and cause faults. Its keys are in memory.
type memorySlot struct {
	mu       sync.Mutex
	objects  *p11client.Objects
	keys     map[string]crypto.Signer // also the temporary ones
	requests map[string]int
	refusals lockedBuffer
	fault    func(ctx context.Context, request string) error

	differences lockedBuffer

	abilities atomic.Pointer[p11client.Abilities]
	dataKeys  atomic.Bool // the client has the rights of a program that protects data keys
}

func newMemorySlot() *memorySlot {
	return &memorySlot{objects: &p11client.Objects{}, keys: map[string]crypto.Signer{}, requests: map[string]int{}}
}

func (s *memorySlot) setFault(f func(context.Context, string) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = f
}

func (s *memorySlot) count(request string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests[request]
}

func (s *memorySlot) keyCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.keys)
}

// ask is the start of each request that a node would get.
func (s *memorySlot) ask(ctx context.Context, request string, p p11client.Proof) error {
	s.mu.Lock()
	s.requests[request]++
	fault := s.fault
	s.mu.Unlock()
	if fault != nil {
		if err := fault(ctx, request); err != nil {
			return err
		}
	}
	return s.Check(ctx, p)
}

var rightProof = p11client.NewProof(nil, []byte(pin))

func (s *memorySlot) Welcome() p11client.Welcome {
	w := p11client.Welcome{Cluster: "test", Slot: "memory", Rights: []p11client.Right{p11client.RightAES, p11client.RightDelete}}
	if s.dataKeys.Load() {
		w.Rights = append(w.Rights, p11client.RightDerive, p11client.RightWrap, p11client.RightHMAC)
	}
	return w
}

func (s *memorySlot) Abilities(context.Context) *p11client.Abilities { return s.abilities.Load() }

// TryDecrypt has only SHA-1, as SoftHSM 2.6.
func (s *memorySlot) TryDecrypt(_ context.Context, r p11client.Decrypt) error {
	if r.Hash > crypto.SHA1 {
		return p11client.Errorf(p11client.Unsupported, "the stand-in has no such hash")
	}
	return nil
}

func (s *memorySlot) Login(ctx context.Context, pin []byte) (p11client.Proof, error) {
	p := p11client.NewProof(nil, pin)
	return p, s.ask(ctx, "login", p)
}

func (s *memorySlot) Check(_ context.Context, p p11client.Proof) error {
	if !bytes.Equal(p, rightProof) {
		return p11client.Errorf(p11client.WrongPIN, "the PIN is wrong")
	}
	return nil
}

func (s *memorySlot) Objects(ctx context.Context) (*p11client.Objects, error) {
	return s.Known(), s.ask(ctx, "list", rightProof)
}

func (s *memorySlot) Known() *p11client.Objects {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.objects
}

func (s *memorySlot) key(ctx context.Context, request string, p p11client.Proof, ref string) (crypto.Signer, error) {
	if err := s.ask(ctx, request, p); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keys[ref] == nil {
		return nil, p11client.Errorf(p11client.NoKey, "no such key")
	}
	return s.keys[ref], nil
}

func (s *memorySlot) Sign(ctx context.Context, p p11client.Proof, r p11client.Sign) ([]byte, error) {
	key, err := s.key(ctx, "sign", p, r.Key)
	if err != nil {
		return nil, err
	}

	if ec, ok := key.(*ecdsa.PrivateKey); ok {
		a, b, err := ecdsa.Sign(rand.Reader, ec, r.Data)
		if err != nil {
			return nil, err
		}
		size := (ec.Params().BitSize + 7) / 8
		return append(a.FillBytes(make([]byte, size)), b.FillBytes(make([]byte, size))...), nil
	}

	if r.Scheme == p11client.RSAPSS {
		return key.Sign(rand.Reader, r.Data, &rsa.PSSOptions{Hash: r.Hash, SaltLength: r.Salt})
	}
	return key.Sign(rand.Reader, r.Data, crypto.Hash(0))
}

func (s *memorySlot) Decrypt(ctx context.Context, p p11client.Proof, r p11client.Decrypt) ([]byte, error) {
	key, err := s.key(ctx, "decrypt", p, r.Key)
	if err != nil {
		return nil, err
	}

	var options crypto.DecrypterOpts
	if r.Scheme == p11client.RSAOAEP {
		options = &rsa.OAEPOptions{Hash: r.Hash, MGFHash: r.MGFHash, Label: r.Label}
	}

	if key, ok := key.(crypto.Decrypter); ok {
		if plain, err := key.Decrypt(rand.Reader, r.Data, options); err == nil {
			return plain, nil
		}
	}
	return nil, p11client.Errorf(p11client.BadCiphertext, "it cannot be decrypted")
}

func (s *memorySlot) Random(ctx context.Context, length int) ([]byte, error) {
	b := make([]byte, length)
	rand.Read(b)
	return b, s.ask(ctx, "random", rightProof)
}

func refOf(value []byte) string { return fmt.Sprintf("%x", sha256.Sum256(value)) }

// put replaces or adds objects, and removes those without a value.
func (s *memorySlot) put(objects ...p11client.Object) []p11client.Object {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.objects.All)
	for _, o := range objects {
		all = slices.DeleteFunc(all, func(x p11client.Object) bool { return x.Class == o.Class && x.Ref == o.Ref })
		if o.Value != nil {
			all = append(all, o)
		}
	}
	s.objects = &p11client.Objects{All: all}
	return objects
}

func pairOf(key crypto.Signer, label string, id []byte, usage p11client.Usage) []p11client.Object {
	der, _ := x509.MarshalPKIXPublicKey(key.Public())
	private := p11client.Object{Class: p11client.PrivateKey, Ref: refOf(der), Label: label, ID: id, Value: der, Usage: usage}
	public := private
	public.Class = p11client.PublicKey
	return []p11client.Object{private, public}
}

func (s *memorySlot) Generate(ctx context.Context, p p11client.Proof, r p11client.Generate) ([]p11client.Object, error) {
	err := s.ask(ctx, "generate", p)
	var key crypto.Signer
	switch {
	case err != nil:
	case r.Type == p11client.AES || r.Type == p11client.Generic:
		o := p11client.Object{Class: p11client.SecretKey, Ref: rand.Text(), Label: r.Label, ID: r.ID, Value: []byte{}, Usage: r.Usage,
			Details: p11client.Details{Type: r.Type, Bits: r.Bits, Extractable: r.Temporary}}
		if r.Temporary {
			return []p11client.Object{o}, nil
		}
		return s.put(o), nil
	case r.Type == pubkey.RSA && r.Bits <= 2048:
		key, err = rsa.GenerateKey(rand.Reader, r.Bits)
	case r.Curve == "P-256":
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case r.Curve == "P-521":
		key, err = ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	case r.Type == pubkey.EC:
		err = &p11client.Error{Code: p11client.Unsupported, Message: "the stand-in has no such curve", NoCurve: true}
	case r.Type == pubkey.Ed25519:
		_, key, err = ed25519.GenerateKey(rand.Reader)
	default:
		err = p11client.Errorf(p11client.Unsupported, "the stand-in has no such keys")
	}
	if err != nil {
		return nil, err
	}

	pair := pairOf(key, r.Label, r.ID, r.Usage)
	pair[1].Label = r.PublicLabel
	pair[1].ID = r.PublicID
	s.mu.Lock()
	s.keys[pair[0].Ref] = key
	s.mu.Unlock()

	if r.Temporary {
		return pair, nil
	}
	return s.put(pair...), nil
}

func (s *memorySlot) Keep(ctx context.Context, p p11client.Proof, r p11client.Keep) ([]p11client.Object, error) {
	key, err := s.key(ctx, "keep", p, r.Key)
	if err != nil {
		return nil, err
	}
	return s.put(pairOf(key, r.Label, r.ID, p11client.UseSign)...), nil
}

func (s *memorySlot) Store(ctx context.Context, p p11client.Proof, r p11client.Store) ([]p11client.Object, error) {
	if err := s.ask(ctx, "store", p); err != nil {
		return nil, err
	}
	r.Object.Ref = refOf(r.Object.Value)
	return s.put(r.Object), nil
}

func (s *memorySlot) Rename(ctx context.Context, p p11client.Proof, r p11client.Rename) ([]p11client.Object, error) {
	if err := s.ask(ctx, "rename", p); err != nil {
		return nil, err
	}
	for _, o := range s.Known().All {
		if o.Class == r.Class && o.Ref == r.Ref {
			o.Label = r.Label
			o.ID = r.ID
			return s.put(o), nil
		}
	}
	return nil, p11client.Errorf(p11client.NoKey, "no such object")
}

func (s *memorySlot) SetAttributes(ctx context.Context, p p11client.Proof, r p11client.SetAttributes) ([]p11client.Object, error) {
	if err := s.ask(ctx, "set-attributes", p); err != nil {
		return nil, err
	}
	if err := r.Check(); err != nil {
		return nil, err
	}

	for _, o := range s.Known().All {
		if o.Class != r.Class || o.Ref != r.Ref {
			continue
		}
		if subject, set := r.Values[p11client.Subject]; set { // this HSM stores no dates
			o.Subject = subject
		}
		o.Usage &^= r.Revoke
		return s.put(o), nil
	}
	return nil, p11client.Errorf(p11client.NoKey, "no such object")
}

func (s *memorySlot) Freeze(ctx context.Context, p p11client.Proof, r p11client.Freeze) (pair []p11client.Object, err error) {
	if err := s.ask(ctx, "freeze", p); err != nil {
		return nil, err
	}
	for _, o := range s.Known().All {
		if o.Ref == r.Key {
			o.Details.Fixed = true
			pair = append(pair, s.put(o)...)
		}
	}
	return pair, nil
}

func (s *memorySlot) Destroy(ctx context.Context, p p11client.Proof, r p11client.Destroy) error {
	if err := s.ask(ctx, "destroy", p); err != nil {
		return err
	}
	if r.Temporary && slices.ContainsFunc(s.Known().All, func(o p11client.Object) bool { return o.Ref == r.Ref }) {
		return nil // it was kept
	}
	s.put(p11client.Object{Class: r.Class, Ref: r.Ref})
	if r.Class == p11client.PrivateKey {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.keys, r.Ref)
	}
	return nil
}
