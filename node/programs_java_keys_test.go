package node

import (
	"bufio"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// TestJavaKeys has Java create RSA and EC keys on three nodes at once, while it signs on all of them. As with EJBCA, the token
// has no public key objects, and the alias and chain are stored after the key. In the end each alias works on each node.
func TestJavaKeys(t *testing.T) {
	text := os.Getenv("KEYFERRY_JAVA_KEYS")
	if text == "" {
		t.Skip("takes minutes: run make java-keys")
	}
	count, err := strconv.Atoi(text)
	if err != nil || count < 1 {
		t.Fatalf("KEYFERRY_JAVA_KEYS is %q: set it to the number of keys", text)
	}
	members := newCluster(t, 3)
	newSlot(t, members, "java", model.Manual)
	travellers(t, members[0], "java", model.SyncPolicy{Mode: model.Automatic})
	ca := newJavaCA(t)

	var users []*tokenUser
	for _, m := range members {
		users = append(users, startTokenUser(t, m))
	}
	for i, u := range users {
		alias := "busy-" + members[i].Name()
		if err := ca.create(u, []string{"EC", "RSA"}[i%2], alias, noPause); err != nil {
			t.Fatal(err)
		}
		u.must(t, "sign", alias)
	}

	began := time.Now()
	var creating sync.WaitGroup
	for n, u := range users {
		creating.Go(func() {
			for i := n; i < count; i += len(users) {
				kind := []string{"RSA", "EC"}[i%2]
				pause := noPause
				if i%4 == 0 { // the key is on all nodes before it has a certificate
					pause = untilCopied(members[n])
				}
				if err := ca.create(u, kind, fmt.Sprintf("%s-%03d", strings.ToLower(kind), i), pause); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}

	creating.Wait()
	created := time.Since(began)
	if t.Failed() {
		return
	}

	aliases := slices.Sorted(maps.Keys(ca.chains))
	var gaps []string
	if !await.Within(2*time.Minute+time.Duration(count)*time.Second, func() bool {
		time.Sleep(time.Second) // comparing many keys is not free
		gaps = nil
		for _, m := range members {
			gaps = append(gaps, coverageGaps(m, aliases)...)
		}
		return len(gaps) == 0
	}) {
		t.Errorf("coverage is not complete:\n%s", strings.Join(gaps, "\n"))
	}
	t.Logf("%d keys were created in %v; waiting for coverage took %v", count, created.Round(time.Second), (time.Since(began) - created).Round(time.Second))

	// No retries from here on: "present" has to mean that the key works.
	for i, m := range members {
		signed := users[i].must(t, "signatures")
		if signed == "0" {
			t.Errorf("%s has not signed", m.Name())
		}

		restarted := startTokenUser(t, m)
		if got := slices.Sorted(strings.FieldsSeq(restarted.must(t, "aliases"))); !slices.Equal(got, aliases) {
			t.Errorf("%s has the aliases %v, want %v", m.Name(), got, aliases)
		}

		works := 0
		for _, alias := range aliases {
			switch chain, err := restarted.ask("check", alias); {
			case err != nil:
				t.Error(err)
			case chain != ca.chains[alias]:
				t.Errorf("%s has another chain for %s", m.Name(), alias)
			default:
				works++
			}
		}

		t.Logf("%s: %d of %d aliases sign with their chain; %s verified signatures meanwhile", m.Name(), works, len(aliases), signed)
	}
}

// coverageGaps lists what a node does not show as present everywhere under one of the aliases.
func coverageGaps(m *Member, aliases []string) (gaps []string) {
	var labels []string
	for _, k := range m.Keys.Coverage() {
		labels = append(labels, k.Key.Label)
		for node := range m.State().Nodes {
			if k.Nodes[node] != coverage.Present {
				gaps = append(gaps, fmt.Sprintf("%s says that %q is %s on %s: %s", m.Name(), k.Key.Label, k.Nodes[node], node, k.Reasons[node]))
			}
		}
	}

	slices.Sort(labels)
	if !slices.Equal(labels, aliases) {
		gaps = append(gaps, fmt.Sprintf("%s lists the keys %q", m.Name(), labels))
	}
	return gaps
}

// A javaCA certifies the keys that Java creates, and remembers their chains by alias.
type javaCA struct {
	key  *ecdsa.PrivateKey
	root *x509.Certificate

	mu     sync.Mutex
	chains map[string]string // DER, in base64
}

func newJavaCA(t *testing.T) *javaCA {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	root := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "Root"},
		NotBefore:             time.Now(),
		NotAfter:              time.Now().AddDate(1, 0, 0),
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, root, root, key.Public(), key)
	if err == nil {
		root, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &javaCA{key: key, root: root, chains: map[string]string{}}
}

// create has Java generate a key and, after pause, store its alias and chain.
func (ca *javaCA) create(u *tokenUser, kind, alias string, pause func(spki []byte) error) error {
	encoded, err := u.ask("generate", kind)
	if err != nil {
		return err
	}

	spki, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return err
	}

	public, err := x509.ParsePKIXPublicKey(spki)
	if err != nil {
		return err
	}

	own := &x509.Certificate{Subject: pkix.Name{CommonName: alias}, NotBefore: ca.root.NotBefore, NotAfter: ca.root.NotAfter}
	der, err := x509.CreateCertificate(rand.Reader, own, ca.root, public, ca.key)
	if err != nil {
		return err
	}
	if err := pause(spki); err != nil {
		return fmt.Errorf("%s on %s: %w", alias, u.node, err)
	}

	chain := base64.StdEncoding.EncodeToString(slices.Concat(der, ca.root.Raw))
	ca.mu.Lock()
	ca.chains[alias] = chain
	ca.mu.Unlock()
	_, err = u.ask("store", alias, chain)
	return err
}

func noPause([]byte) error { return nil }

// untilCopied returns a pause that lasts until all nodes hold a key.
func untilCopied(m *Member) func(spki []byte) error {
	return func(spki []byte) error {
		fp := keyforms.Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: spki})
		if await.Within(2*time.Minute, func() bool {
			s := m.State()
			for node := range s.Nodes {
				if !s.Keys["java"][node].List().Has(fp) {
					return false
				}
			}
			return true
		}) {
			return nil
		}
		return errors.New("the key was not copied without a certificate")
	}
}

// A tokenUser is testdata/TokenUser.java, running on the token of one node.
type tokenUser struct {
	node string
	in   io.Writer
	out  *bufio.Reader
}

// startTokenUser configures Java with the documented attribute file for EJBCA, so that the file is tested, too.
func startTokenUser(t *testing.T, m *Member) *tokenUser {
	t.Helper()
	guide, err := os.ReadFile("../docs/reference/program-settings.md")
	if err != nil {
		t.Fatal(err)
	}

	_, section, _ := strings.Cut(string(guide), "# Keys that EJBCA creates\n")
	blocks := strings.Split(section, "```\n")
	at := slices.IndexFunc(blocks, func(b string) bool { return strings.HasPrefix(b, "attributes(") })
	if at < 0 {
		t.Fatal("the guide has no attribute file")
	}

	config := filepath.Join(t.TempDir(), "pkcs11.cfg")
	text := fmt.Sprintf("name = %s\nlibrary = %s\nslot = %d\n%s", m.Name(), m.node.cfg.Modules[0].Path, slotID(t, m, "java"), blocks[at])
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "java"), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "testdata/TokenUser.java", config)
	cmd.Env = newJava(t, m, "java").env
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}

	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() }) // the end of the test's context has killed it
	return &tokenUser{m.Name(), in, bufio.NewReader(out)}
}

func (u *tokenUser) ask(words ...string) (string, error) {
	line := ""
	_, err := fmt.Fprintln(u.in, strings.Join(words, " "))
	if err == nil {
		line, err = u.out.ReadString('\n')
	}
	value, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "ok ")
	if err == nil && !ok {
		err = errors.New(value)
	}
	if err != nil {
		return "", fmt.Errorf("%s on %s: %w", strings.Join(words[:min(2, len(words))], " "), u.node, err)
	}
	return value, nil
}

func (u *tokenUser) must(t *testing.T, words ...string) string {
	t.Helper()
	value, err := u.ask(words...)
	if err != nil {
		t.Fatal(err)
	}
	return value
}
