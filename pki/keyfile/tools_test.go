package keyfile

import (
	"bytes"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// prepare creates the keys that all tests share, each with its public key. chain.pem is the chain of ec.key, and
// rsa.key is that of the CA.
const prepare = `
openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out rsa.key
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ec.key
openssl req -x509 -key rsa.key -subj /CN=Root -out rsa.pem
openssl req -new -key ec.key -subj /CN=www -out ec.csr
openssl x509 -req -in ec.csr -CA rsa.pem -CAkey rsa.key -set_serial -5 -out ec.pem
cat ec.pem rsa.pem >chain.pem
for k in rsa ec; do
	openssl pkey -in $k.key -pubout -outform DER -out $k.pub
	openssl pkcs12 -export -inkey $k.key -in $k.pem -name $k -passout pass:secret -out $k.p12
done
openssl pkcs12 -export -inkey ec.key -in chain.pem -name ec -passout pass:secret -out chain.p12
`

// functions shorten the scripts of the tests.
const functions = `
legacy='-provider default -provider legacy'
bc='-providerclass org.bouncycastle.jce.provider.BouncyCastleProvider -providerpath /usr/share/java/bcprov.jar'
p12() { openssl pkcs12 -export $legacy -inkey ec.key -in chain.pem -passout pass:secret -out file "$@"; }
p8() { openssl pkcs8 -topk8 $legacy -in ec.key -passout pass:secret -out file "$@"; }
new() { openssl genpkey -out new.key "$@"; openssl pkey -in new.key -pubout -outform DER -out new.pub; }
store() { keytool -importkeystore -noprompt -srcstorepass secret -deststorepass secret -destkeystore file "$@"; }
nss() { mkdir db; certutil -N -d sql:db --empty-password; pk12util -i chain.p12 -d sql:db -W secret; pk12util -o file -n ec -d sql:db -W secret "$@"; }
gnutls() { certtool --to-p12 --load-privkey ec.key --load-certificate chain.pem --p12-name ec --outfile file "$@"; }
ssh() { cp $1.key file; chmod 600 file; shift; ssh-keygen -p -a 1 -f file "$@"; }
`

// A desk is a directory with the shared keys, in which real programs write files.
type desk struct {
	t   testing.TB
	dir string
}

// shared has the files that prepare wrote for the first desk.
var shared struct {
	sync.Once
	files fstest.MapFS
}

func newDesk(t testing.TB) desk {
	t.Helper()
	for _, tool := range []string{"bash", "openssl", "keytool", "pk12util", "certtool", "ssh-keygen", "puttygen", "jose"} {
		hsmtest.Tool(t, tool)
	}

	shared.Do(func() {
		first := desk{t, t.TempDir()}
		first.run(prepare, "")
		list, err := os.ReadDir(first.dir)
		if err != nil {
			t.Fatal(err)
		}
		shared.files = fstest.MapFS{}
		for _, f := range list {
			shared.files[f.Name()] = &fstest.MapFile{Data: first.bytes(f.Name())}
		}
	})

	d := desk{t, t.TempDir()}
	if err := os.CopyFS(d.dir, shared.files); err != nil {
		t.Fatal(err)
	}
	return d
}

// run runs a script without a terminal, so that programs read passwords from its input.
func (d desk) run(script, input string) {
	d.t.Helper()
	cmd := exec.CommandContext(d.t.Context(), "bash", "-ec", functions+script)
	cmd.Dir = d.dir
	cmd.Stdin = strings.NewReader(input)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "SSH_ASKPASS_REQUIRE=never", "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
	if out, err := cmd.CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (d desk) bytes(name string) []byte {
	d.t.Helper()
	b, err := os.ReadFile(filepath.Join(d.dir, name))
	if err != nil {
		d.t.Fatal(err)
	}
	return b
}

// typist answers with the given passwords, and removes each that it has given.
func typist(passwords *[]string) Ask {
	return func(string) ([]byte, error) {
		if len(*passwords) == 0 {
			return nil, io.EOF
		}
		typed := (*passwords)[0]
		*passwords = (*passwords)[1:]
		return []byte(typed), nil
	}
}

// read reads data, and requires that a success needed all the passwords.
func read(data []byte, choice string, passwords ...string) (*Key, error) {
	key, err := newFile("file", typist(&passwords)).read(data, choice)
	if err == nil && len(passwords) > 0 {
		return nil, errors.New("a password was not asked for")
	}
	return key, err
}

// check requires the key NAME.pub, with exactly the certificates in a file, if one is named. OpenSSL judges the private key.
func (d desk) check(key *Key, err error, name, chain string) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
	if !bytes.Equal(key.Public.DER(), d.bytes(name+".pub")) {
		d.t.Error("another public key")
	}

	if name == "new" {
		d.run("openssl pkey -inform DER -check -noout", string(key.Private))
	} else if block, _ := pem.Decode(d.bytes(name + ".key")); !bytes.Equal(key.Private, block.Bytes) {
		d.t.Error("another private key")
	}

	var got string
	for _, c := range slices.Concat(key.Own, key.Issuers) {
		got += c.PEM()
	}

	if (chain == "" && got != "") || (chain != "" && got != string(d.bytes(chain))) {
		d.t.Errorf("other certificates: %d of the key, %d of issuers, %d others", len(key.Own), len(key.Issuers), len(key.Others))
	}
}

func refused(t testing.TB, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) || errors.Is(err, errPassword) != strings.Contains(says, "password is wrong") {
		t.Errorf("want %q, got: %v", says, err)
	}
}
