package issuing_test

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// A verifier is another program's judgment of a chain, which begins with the root. An error is a rejection.
type verifier struct {
	name   string
	verify func(s scratch, chain []certificate) error
}

func startVerifiers(t *testing.T) []verifier {
	testenv.Extended(t)
	for _, program := range []string{"openssl", "certtool", "vfychain", "java"} {
		hsmtest.Tool(t, program)
	}
	return []verifier{{"OpenSSL", verifyOpenSSL}, {"GnuTLS", verifyGnuTLS}, {"NSS", verifyNSS}, {"Java", startJava(t)}}
}

// A scratch directory has the files that a test gives to other programs.
type scratch struct {
	*testing.T
	dir string
}

func (s scratch) file(name string, content []byte) string {
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		s.Fatal(err)
	}
	return path
}

// try runs a program, and returns an error if it reports a failure.
func (s scratch) try(program string, args ...string) ([]byte, error) {
	var complaints bytes.Buffer
	cmd := exec.CommandContext(s.Context(), program, args...)
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return nil, fmt.Errorf("%s: %s%s", program, &complaints, out)
	} else if err != nil {
		s.Fatalf("%s: %v", program, err)
	}
	return out, nil
}

func (s scratch) openssl(args ...string) []byte {
	s.Helper()
	out, err := s.try("openssl", args...)
	if err != nil {
		s.Fatal(args, err)
	}
	return out
}

func verifyOpenSSL(s scratch, chain []certificate) error {
	_, err := s.try("openssl", "verify", "-check_ss_sig", "-trusted", s.file("root", chainPEM(chain[0])),
		"-untrusted", s.file("chain", chainPEM(chain[1:]...)), s.file("leaf", chainPEM(chain[len(chain)-1])))
	return err
}

func verifyGnuTLS(s scratch, chain []certificate) error {
	path := slices.Clone(chain[1:])
	slices.Reverse(path)
	_, err := s.try("certtool", "--verify", "--load-ca-certificate", s.file("root", chainPEM(chain[0])), "--infile", s.file("chain", chainPEM(path...)))
	return err
}

func verifyNSS(s scratch, chain []certificate) error {
	args := []string{"-pp", "-u", "0"} // as the certificate of a TLS client
	for at, c := range slices.Backward(chain) {
		if at == 0 {
			args = append(args, "-t")
		}
		args = append(args, s.file(fmt.Sprint("level", at), c.raw))
	}
	_, err := s.try("vfychain", args...)
	return err
}

// startJava starts one JVM for all chains.
func startJava(t *testing.T) func(scratch, []certificate) error {
	cmd := exec.Command("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "testdata/VerifyChains.java")
	cmd.Stderr = t.Output()
	in := must(cmd.StdinPipe())
	out := bufio.NewScanner(must(cmd.StdoutPipe()))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("java: %v", err)
		}
	})

	var mu sync.Mutex
	return func(s scratch, chain []certificate) error {
		var words []string
		for _, c := range chain {
			words = append(words, base64.StdEncoding.EncodeToString(c.raw))
		}
		mu.Lock()
		defer mu.Unlock()
		if _, err := fmt.Fprintln(in, strings.Join(words, " ")); err != nil || !out.Scan() {
			s.Fatalf("java does not answer: %v", errors.Join(err, out.Err()))
		}
		if out.Text() != "valid" {
			return errors.New(out.Text())
		}
		return nil
	}
}
