package main

import (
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
# OpenSSL writes version 1 by default before 3.2, and only with this option since then.
openssl req -x509v1 -config /dev/null -key openssl.key -subj /CN=openssl -days 900 -out openssl.pem ||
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

	dir := t.TempDir()
	slot := d.Slots[0].Label
	shell := func(script, in string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir = dir
		cmd.Stdin = strings.NewReader(in)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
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

	shell("cat >code"+keyFiles, d.Slots[0].PIN)
	programs := []string{"openssl", "pk12util", "certtool", "keytool"}
	imports("wrong\n", "openssl.p12", "file-openssl", "the password is wrong")
	imports("secret\n", "pk12util.p12", "file-pk12util", `nothing was imported: the certificate in the file is for the purpose "other"`, "--purpose", "ca")
	for _, name := range programs {
		imports("secret\n", name+".p12", "file-"+name, "Its certificate was imported, too.\n  Subject: CN="+name)
	}

	imports("secret\n", "openssl.p12", "file-openssl", "refused: this key is already in slot")
	imports("", "mixed", "file-lonely", "do not belong to this key, and were not imported:\n  CN=later", "--no-certificate")
	imports("", "two", "file-later", "--key 1   (EC P-256, CN=later)")
	imports("", "later.key", "file-later", "The file contains no certificate for this key.", "--purpose", "ca")
	imports("", "two", "file-later", "the key was imported, but not its certificate: nothing was changed, because this needs confirmation", "--key", "1")
	imports("", "two", "file-later", "Its certificate was imported, too.", "--key", "1", "--confirm")

	d.carry(t, 0, slot, 1)
	for _, name := range programs {
		want, err := os.ReadFile(filepath.Join(dir, name+".pem"))
		if got := d.must(t, 1, "", "keys", "certificate", slot, "file-"+name, "--save", "pem"); err != nil || got != string(want) {
			t.Errorf("%s: node2 has another certificate, %v", name, err)
		}
		sign := foreign{d, 1}.command(t, "openssl", "dgst", "-engine", "pkcs11", "-keyform", "engine", "-out", "signature",
			"-sign", "pkcs11:token="+slot+";object=file-"+name+";type=private?pin-source=file:code", "two")
		sign.Dir = dir
		sign.Env = append(sign.Env, "PKCS11_MODULE_PATH="+d.Nodes[1].Module)
		if out, err := sign.CombinedOutput(); err != nil {
			t.Fatalf("%s does not sign on node2: %v\n%s", name, err, out)
		}
		shell("openssl dgst -prverify "+name+".key -signature signature two", "")
	}
}
