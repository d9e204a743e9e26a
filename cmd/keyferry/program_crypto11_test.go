package main

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThalesGroup/crypto11"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// runCrypto11 searches, signs and decrypts in three sessions until something fails. It prints the duration of each step.
func runCrypto11(module string) error {
	token, err := crypto11.Configure(&crypto11.Config{Path: module, TokenLabel: demoCA, Pin: os.Getenv("PIN")})
	if err != nil {
		return err
	}

	find := func(label string) (crypto11.Signer, error) {
		key, err := token.FindKeyPair(nil, []byte(label))
		if err == nil && key == nil {
			err = fmt.Errorf("the key %q is not found", label)
		}
		return key, err
	}

	web, err := find("web")
	if err != nil {
		return err
	}

	mail, err := find("mail")
	if err != nil {
		return err
	}

	digest := sha256.Sum256([]byte("a release"))
	search := func() error {
		_, err := find("web")
		return err
	}

	sign := func() error {
		signature, err := web.Sign(rand.Reader, digest[:], crypto.SHA256)
		if err == nil && !ecdsa.VerifyASN1(web.Public().(*ecdsa.PublicKey), digest[:], signature) {
			err = errors.New("the signature is wrong")
		}
		return err
	}

	decrypt := func() error {
		secret, err := rsa.EncryptOAEP(sha1.New(), rand.Reader, mail.Public().(*rsa.PublicKey), digest[:], nil) // SoftHSM 2.6 has no other hash
		if err != nil {
			return err
		}
		plain, err := mail.(crypto.Decrypter).Decrypt(rand.Reader, secret, &rsa.OAEPOptions{Hash: crypto.SHA1})
		if err == nil && !bytes.Equal(plain, digest[:]) {
			err = errors.New("the plain text is wrong")
		}
		return err
	}

	pause, err := time.ParseDuration(cmp.Or(os.Getenv("PAUSE"), "10ms"))
	if err != nil {
		return err
	}

	failed := make(chan error)
	steps := map[string]func() error{"search": search, "sign": sign, "decrypt": decrypt}
	if label := os.Getenv("AES_KEY"); label != "" {
		steps["encrypt"] = func() error { return sealAndUnseal(token, label) }
	}

	for name, step := range steps {
		go func() {
			for ; ; time.Sleep(pause) {
				began := time.Now()
				if err := step(); err != nil {
					failed <- fmt.Errorf("%s: %w", name, err)
				}
				fmt.Println(time.Since(began))
			}
		}()
	}

	return <-failed
}

// sealAndUnseal makes the calls of OpenBao's seal and of the KMS plugins for Kubernetes: it finds an AES key by its label, and uses
// GCM with an IV from the token. The agent spreads them over the nodes, so one node decrypts what another has encrypted.
func sealAndUnseal(token *crypto11.Context, label string) (err error) {
	defer func() {
		if failure := recover(); failure != nil { // Seal has no other way to fail
			err = fmt.Errorf("%v", failure)
		}
	}()

	key, err := token.FindKey(nil, []byte(label))
	if key == nil {
		return cmp.Or(err, fmt.Errorf("the key %q is not found", label))
	}

	gcm, err := key.NewGCM()
	if err != nil {
		return err
	}

	random, err := token.NewRandomReader()
	if err != nil {
		return err
	}

	iv := make([]byte, gcm.NonceSize())
	rootKey := []byte(rand.Text())
	if _, err := io.ReadFull(random, iv); err != nil {
		return err
	}

	plain, err := gcm.Open(nil, iv, gcm.Seal(nil, iv, rootKey, nil), nil)
	if err == nil && !bytes.Equal(plain, rootKey) {
		err = errors.New("the plain text is wrong")
	}
	return err
}

// A crypto11Load follows a process of runCrypto11.
type crypto11Load struct {
	steps   atomic.Int64
	longest atomic.Int64
	failure atomic.Pointer[string]
}

// startCrypto11 starts the program, under another command if one is given.
func (m *machine) startCrypto11(t *testing.T, under ...string) *crypto11Load {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	args := slices.Concat(under, []string{self, "crypto11", m.Module})
	cmd := m.command(args[0], args[1:]...)
	out, in := io.Pipe()
	cmd.Stdout = in
	cmd.Stderr = in
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		in.Close()
	})

	l := new(crypto11Load)
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); l.steps.Add(1) {
			took, err := time.ParseDuration(lines.Text())
			if err != nil && !strings.HasPrefix(lines.Text(), "time=") { // the log of an agent that shares the output
				l.failure.CompareAndSwap(nil, new(lines.Text()))
			}
			l.longest.Store(max(l.longest.Load(), int64(took)))
		}
	}()

	return l
}

// progress waits for further steps, and requires that none has failed.
func (l *crypto11Load) progress(t *testing.T) {
	t.Helper()
	before := l.steps.Load()
	await.Until(t, time.Minute, "the program on crypto11 continues", func() bool { return l.steps.Load() >= before+30 || l.failure.Load() != nil })
	if text := l.failure.Load(); text != nil {
		t.Fatalf("the program on crypto11: %s", *text)
	}
}

// slowest returns the longest step since the last call. The machine is too busy for the exact limits, which make bench measures.
func (l *crypto11Load) slowest(t *testing.T) time.Duration {
	t.Helper()
	l.progress(t)
	took := time.Duration(l.longest.Swap(0))
	if took > 10*time.Second {
		t.Errorf("a call took %v", took)
	}
	return took.Round(time.Millisecond)
}
