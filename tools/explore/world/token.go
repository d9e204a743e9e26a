package world

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

// A Token has the keys that sign, by the fingerprint of the public key that verifies them. A key that does not sign has its label instead.
type Token map[string]held

// held is a key as the explorer has read it from a token.
type held struct {
	Entry
	Public  []byte
	subject string // of the public key object
	CA      bool   // it has a CA certificate
	Objects int    // certificates with its ID, also those of issuers
	taken   bool   // a program with only the slot's code can extract it; see session.takes
	Sealed  bool   // it is not extractable

	privateSubject string
}

func (t Token) Has(k *Key) bool {
	_, has := t[k.Fingerprint]
	return has
}

func Digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

func TokenOf(keys []p11child.FoundKey) Token {
	t := Token{}
	for _, k := range keys {
		var certs []string
		ca := false
		for _, der := range k.Certificates {
			if c, err := x509.ParseCertificate(der); err != nil || !strings.HasPrefix(c.Subject.CommonName, OutsideCA) { // an issuer only shares the ID
				certs = append(certs, Digest(der))
				ca = ca || (err == nil && c.IsCA)
			}
		}

		slices.Sort(certs)
		name := k.Label
		if verifies(k.Public, k.Signature) {
			name = Digest(k.Public)
		}
		t[name] = held{Entry{k.Label, hex.EncodeToString(k.ID), strings.Join(certs, "")}, k.Public, string(k.Subject), ca, len(k.Certificates),
			k.Taken, k.Sealed, string(k.PrivateSubject)}
	}

	return t
}

func verifies(public, signature []byte) bool {
	if p11child.IsProof(public) {
		return bytes.Equal(public, signature)
	}
	parsed, _ := x509.ParsePKIXPublicKey(public)
	key, ok := parsed.(*ecdsa.PublicKey)
	half := len(signature) / 2
	if ok && key.Curve == elliptic.P521() { // a master escrow key does not sign: a recovery proves it
		return true
	}
	return ok && ecdsa.Verify(key, p11child.Challenge[:], new(big.Int).SetBytes(signature[:half]), new(big.Int).SetBytes(signature[half:]))
}

// UsePKCS11 runs calls in a child process, because a module reads its configuration from the environment, and only once.
func UsePKCS11(limit time.Duration, module, setting string, calls ...p11child.Call) ([]p11child.Answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	input, err := json.Marshal(calls)
	if err != nil {
		return nil, err
	}

	var messages strings.Builder
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env = append(os.Environ(), p11child.ModuleVariable+"="+module, setting, "GOMAXPROCS=1")
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("PKCS#11: %s (%w)", strings.TrimSpace(messages.String()), err)
	}
	var answers []p11child.Answer
	return answers, json.Unmarshal(out, &answers)
}

// ReadTokens returns what the tokens of a machine's slots hold. It reads a copy of their files: a login writes to them, and would
// make the daemon look at a token that it might otherwise have overlooked.
func (m *Machine) ReadTokens() (map[string]Token, error) {
	files, sum, err := readFiles(m.Path("tokens"))
	if err != nil {
		return nil, err
	}

	slots := slices.DeleteFunc(slices.Sorted(maps.Keys(m.Seats)), m.Failed)
	if sum == m.tokens.files && slices.Equal(slots, slices.Sorted(maps.Keys(m.tokens.slots))) {
		return m.tokens.slots, nil
	}

	dir := m.Path("copy")
	defer os.RemoveAll(dir)
	if err := errors.Join(os.Mkdir(dir, 0o700), PrepareSoftHSM(dir)); err != nil {
		return nil, err
	}

	for name, content := range files {
		path := filepath.Join(dir, "tokens", name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)); err != nil {
			return nil, err
		}
	}

	var calls []p11child.Call
	for _, slot := range slots {
		generated, _ := os.ReadFile(m.Path("codes/" + Application + "/" + slot)) // there is none in the other modes
		calls = append(calls, p11child.Call{Token: slot, Codes: []string{cmp.Or(string(generated), m.Seats[slot].Code), m.Seats[slot].Code, SlotCode, OtherCode}})
	}

	answers, err := UsePKCS11(CommandLimit, SoftHSM, "SOFTHSM2_CONF="+dir+"/softhsm2.conf", calls...)
	if err != nil {
		return nil, fmt.Errorf("reading the tokens of %s: %w", m.Name, err)
	}

	m.tokens.files = sum
	m.tokens.slots = map[string]Token{}
	for i, slot := range slots {
		m.Seats[slot].Code, m.tokens.slots[slot] = answers[i].Code, TokenOf(answers[i].Keys)
	}
	return m.tokens.slots, nil
}

// readFiles returns the objects of SoftHSM's tokens, and their digest.
func readFiles(dir string) (files map[string][]byte, sum [32]byte, err error) {
	hash := sha256.New()
	files = map[string][]byte{}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".object") {
			return err
		}
		files[name], err = os.ReadFile(filepath.Join(dir, name))
		hash.Write([]byte(name))
		hash.Write(files[name])
		return err
	})
	return files, [32]byte(hash.Sum(nil)), err
}

// Read returns what one token holds. SoftHSM's files are incomplete while a daemon writes them, so it may take several attempts.
func (w *World) Read(m *Machine, slot string) (t Token, err error) {
	err = w.Eventually(func() error {
		tokens, err := m.ReadTokens()
		t = tokens[slot]
		return err
	})
	return t, err
}

// OutsideCA begins the name of each issuer outside the cluster.
const OutsideCA = "Outside CA"
