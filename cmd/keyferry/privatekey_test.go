package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// keyFiles has four programs each write a PKCS #12 file with a key of its own. The root has a certificate of version 1.
const keyFiles = `
openssl req -new -newkey rsa:2048 -nodes -subj /CN=openssl -keyout openssl.key -out request
openssl x509 -req -in request -signkey openssl.key -days 900 -out openssl.pem
for k in pk12util certtool keytool later lonely; do
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$k -keyout $k.key |
		openssl x509 -req -CA openssl.pem -CAkey openssl.key -days 400 -out $k.pem
	openssl pkcs12 -export -inkey $k.key -in $k.pem -certfile openssl.pem -name $k -passout pass:secret -out $k.source
done
openssl pkcs12 -export -legacy -inkey openssl.key -in openssl.pem -passout pass:secret -out openssl.p12
mkdir db; certutil -N -d sql:db --empty-password
pk12util -i pk12util.source -d sql:db -W secret; pk12util -o pk12util.p12 -n pk12util -d sql:db -W secret
certtool --to-p12 --load-privkey certtool.key --load-certificate certtool.pem --p12-name x --password secret --outfile certtool.p12
keytool -importkeystore -srckeystore keytool.source -srcstorepass secret -destkeystore keytool.p12 -deststorepass secret
cat lonely.key later.pem >mixed
cat later.key lonely.key later.pem >two
`

// importedKeys imports the files of other programs on node1, and has each key sign on node2.
func importedKeys(t *testing.T, d *testDemo) {
	for _, tool := range []string{"openssl", "pk12util", "certtool", "keytool"} {
		hsmtest.Tool(t, tool)
	}
	dir, slot := t.TempDir(), d.Slots[0].Label
	shell := func(script, in string) []byte {
		t.Helper()
		var errs bytes.Buffer
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir, cmd.Stdin, cmd.Stderr = dir, strings.NewReader(in), &errs
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, &errs)
		}
		return out
	}
	imports := func(in, file, label, says string, more ...string) {
		t.Helper()
		out, err := d.keyferry(0, in, append([]string{"keys", "import", slot, filepath.Join(dir, file), "--label", label}, more...)...)
		if err != nil {
			out = "refused: " + err.Error()
		}
		if !strings.Contains(out, says) {
			t.Errorf("%s: want %q, got: %s", file, says, out)
		}
	}
	shell(keyFiles, "")
	programs := []string{"openssl", "pk12util", "certtool", "keytool"}
	imports("wrong\n", "openssl.p12", "file-openssl", "the password is wrong")
	for _, name := range programs {
		imports("secret\n", name+".p12", "file-"+name, "Its certificate was imported, too.\n  Subject: CN="+name)
	}
	imports("secret\n", "openssl.p12", "file-openssl", "refused: this key is already in slot")
	imports("", "mixed", "file-lonely", "do not belong to this key, and were not imported:\n  CN=later", "--no-certificate")
	imports("", "two", "file-later", "--key 1   (EC P-256, CN=later)")
	imports("", "later.key", "file-later", "The file contains no certificate for this key.", "--use", "other") // as if the second step had failed
	imports("", "two", "file-later", "Its certificate was imported, too.", "--key", "1")

	d.carry(t, 0, slot, 1)
	for _, name := range programs {
		want, err := os.ReadFile(filepath.Join(dir, name+".pem"))
		if got := d.must(t, 1, "", "keys", "certificate", slot, "file-"+name, "--save", "pem"); err != nil || got != string(want) {
			t.Errorf("%s: node2 has another certificate, %v", name, err)
		}
		request := d.must(t, 1, "", "keys", "request", slot, "file-"+name, "--use", "tls", "--host", "www.example.org")
		signer := shell("cat >request; openssl req -in request -verify -noout 2>&1 | grep -q 'verify OK'; openssl req -in request -pubkey -noout", request)
		if !bytes.Equal(signer, shell("openssl pkey -pubout -in "+name+".key", "")) {
			t.Errorf("%s: another key signed on node2", name)
		}
	}
}
