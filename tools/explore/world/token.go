package explore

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
)

// A token has the keys that sign, by the fingerprint of the public key that verifies them. A key that does not sign has its label instead.
type token map[string]held

// held is a key as the explorer has read it from a token.
type held struct {
	entry
	public  []byte
	subject string // of the public key object
	ca      bool   // it has a CA certificate
	objects int    // certificates with its ID, also those of issuers
	taken   bool   // a program with only the slot's code can extract it; see session.takes
	sealed  bool   // it is not extractable

	privateSubject string
}

func (t token) has(k *key) bool {
	_, has := t[k.fingerprint]
	return has
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

func tokenOf(keys []foundKey) token {
	t := token{}
	for _, k := range keys {
		var certs []string
		ca := false
		for _, der := range k.Certificates {
			if c, err := x509.ParseCertificate(der); err != nil || !strings.HasPrefix(c.Subject.CommonName, outsideCA) { // an issuer only shares the ID
				certs = append(certs, digest(der))
				ca = ca || (err == nil && c.IsCA)
			}
		}

		slices.Sort(certs)
		name := k.Label
		if verifies(k.Public, k.Signature) {
			name = digest(k.Public)
		}
		t[name] = held{entry{k.Label, hex.EncodeToString(k.ID), strings.Join(certs, "")}, k.Public, string(k.Subject), ca, len(k.Certificates),
			k.Taken, k.Sealed, string(k.PrivateSubject)}
	}

	return t
}

func verifies(public, signature []byte) bool {
	if isProof(public) {
		return bytes.Equal(public, signature)
	}
	parsed, _ := x509.ParsePKIXPublicKey(public)
	key, ok := parsed.(*ecdsa.PublicKey)
	half := len(signature) / 2
	if ok && key.Curve == elliptic.P521() { // a master escrow key does not sign: a recovery proves it
		return true
	}
	return ok && ecdsa.Verify(key, challenge[:], new(big.Int).SetBytes(signature[:half]), new(big.Int).SetBytes(signature[half:]))
}

// usePKCS11 runs calls in a child process, because a module reads its configuration from the environment, and only once.
func usePKCS11(limit time.Duration, module, setting string, calls ...call) ([]answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	input, err := json.Marshal(calls)
	if err != nil {
		return nil, err
	}

	var messages strings.Builder
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env = append(os.Environ(), moduleVariable+"="+module, setting, "GOMAXPROCS=1")
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("PKCS#11: %s (%w)", strings.TrimSpace(messages.String()), err)
	}
	var answers []answer
	return answers, json.Unmarshal(out, &answers)
}

// readTokens returns what the tokens of a machine's slots hold. It reads a copy of their files: a login writes to them, and would
// make the daemon look at a token that it might otherwise have overlooked.
func (m *machine) readTokens() (map[string]token, error) {
	files, sum, err := readFiles(m.path("tokens"))
	if err != nil {
		return nil, err
	}

	slots := slices.DeleteFunc(slices.Sorted(maps.Keys(m.seats)), m.failed)
	if sum == m.tokens.files && slices.Equal(slots, slices.Sorted(maps.Keys(m.tokens.slots))) {
		return m.tokens.slots, nil
	}

	dir := m.path("copy")
	defer os.RemoveAll(dir)
	if err := errors.Join(os.Mkdir(dir, 0o700), prepareSoftHSM(dir)); err != nil {
		return nil, err
	}

	for name, content := range files {
		path := filepath.Join(dir, "tokens", name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)); err != nil {
			return nil, err
		}
	}

	var calls []call
	for _, slot := range slots {
		generated, _ := os.ReadFile(m.path("codes/" + application + "/" + slot)) // there is none in the other modes
		calls = append(calls, call{Token: slot, Codes: []string{cmp.Or(string(generated), m.seats[slot].code), m.seats[slot].code, slotCode, otherCode}})
	}

	answers, err := usePKCS11(commandLimit, softHSM, "SOFTHSM2_CONF="+dir+"/softhsm2.conf", calls...)
	if err != nil {
		return nil, fmt.Errorf("reading the tokens of %s: %w", m.name, err)
	}

	m.tokens.files = sum
	m.tokens.slots = map[string]token{}
	for i, slot := range slots {
		m.seats[slot].code, m.tokens.slots[slot] = answers[i].Code, tokenOf(answers[i].Keys)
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

// read returns what one token holds. SoftHSM's files are incomplete while a daemon writes them, so it may take several attempts.
func (w *world) read(m *machine, slot string) (t token, err error) {
	err = w.eventually(func() error {
		tokens, err := m.readTokens()
		t = tokens[slot]
		return err
	})
	return t, err
}
