package keyfile

import (
	"bytes"
	"cmp"
	"errors"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/internal/text"
)

// A sample is a script that writes "file", and what has to be in it.
type sample struct {
	script   string
	key      string // "ec" by default
	chain    string
	password string
}

func samples() (list []sample) {
	add := func(like sample, scripts ...string) {
		for _, next := range scripts {
			like.script = next
			list = append(list, like)
		}
	}

	add(sample{chain: "chain.pem", password: "secret"},
		"p12", "p12 -legacy", "p12 -legacy -descert", "p12 -nomac", "p12 -noiter -nomaciter", "p12 -keyex -CSP Microsoft -LMK",
		"p12 -keypbe NONE -certpbe NONE", "p12 -nomac -keypbe NONE -certpbe aes-256-cbc", "p12 -nomac -certpbe aes-256-cbc",
		"p12 -keypbe aes-128-cbc -certpbe aes-192-cbc -macalg sha512", "p12 -keypbe des-ede3-cbc -certpbe des-cbc -macalg sha384",
		"p12 -keypbe PBE-SHA1-2DES -certpbe PBE-SHA1-RC2-128 -macalg sha224", "p12 -keypbe PBE-SHA1-RC4-128 -certpbe PBE-SHA1-RC4-40 -macalg md5",
		"p12 -keypbe PBE-MD5-DES -certpbe PBE-SHA1-RC2-64 -macalg sha512-256", "p12 -keypbe PBE-SHA1-DES -certpbe PBE-MD5-RC2-64 -macalg sha3-256",
		"base64 chain.p12 >file", "base64 -w0 chain.p12 | iconv -t UTF-16 >file", "(cat chain.p12; echo) >file",
		"(echo -----BEGIN CERTIFICATE-----; base64 chain.p12; echo -----END CERTIFICATE-----) >file", // as Windows' "certutil -encode"
		"openssl pkcs12 -in chain.p12 -passin pass:secret -passout pass:secret -out file",
		"nss", "gnutls --password secret", // with 600,000 iterations, each takes seconds
		"store -srckeystore chain.p12 -J-Dkeystore.pkcs12.legacy",                     // TestSeveralKeys has its default
		"store -srckeystore chain.p12 $bc -destprovidername BC -deststoretype PKCS12") // as EJBCA
	add(sample{chain: "chain.pem"},
		"p12 -passout pass:", "p12 -legacy -passout pass:", "p12 -keypbe NONE -certpbe NONE -nomac",
		"gnutls --null-password --outder --pkcs-cipher 3des-pkcs12 || gnutls --empty-password", // a stand-in where certtool crashes, as in Debian 13
		"cat ec.key chain.pem >file", "cat rsa.pem ec.key ec.pem ec.key ec.pem ec.csr >file",
		"openssl pkcs12 -in chain.p12 -passin pass:secret -nodes -out file",
		"(cat ec.key; openssl crl2pkcs7 -nocrl -certfile chain.pem) >file",
		"(cat ec.key rsa.pem; openssl x509 -in ec.pem -addtrust serverAuth) >file",
		"(openssl pkey -in ec.key -outform DER; for c in ec rsa; do openssl x509 -in $c.pem -outform DER; done) >file",
		`(printf '\xef\xbb\xbfMy key\n'; cat ec.key chain.pem) | sed 's/$/\r/' >file`,
		"cat ec.key chain.pem | iconv -t UTF-16 >file", `(printf '\xfe\xff'; cat ec.key chain.pem | iconv -t UTF-16BE) >file`,
		"cat ec.key chain.pem | sed 's/^/    /' >file", "cat ec.key chain.pem | sed 's/^/> /' >file", `cat ec.key chain.pem | tr '\n' ' ' >file`,
		`(printf '{"key": "'; cat ec.key chain.pem | sed -z 's/\n/\\n/g'; echo '"}') >file`)
	add(sample{password: "secret"},
		"p12 -nocerts", "p8", "p8 -outform DER", "p8 -scrypt", "p8 -v2 des3", "p8 -v2 rc2", "p8 -v2 rc2-40", "p8 -v1 PBE-SHA1-3DES", "p8 -v1 PBE-MD5-DES",
		"p8 -v2prf hmacWithSHA1", "p8 -v2prf hmacWithSHA224", "p8 -v2prf hmacWithSHA384", "p8 -v2prf hmacWithSHA512",
		"p8 -v2prf hmacWithSHA512-224", "p8 -v2prf hmacWithMD5",
		"openssl ec -in ec.key -aes128 -passout pass:secret -out file", "openssl ec $legacy -in ec.key -des -passout pass:secret -out file",
		`openssl ec -in ec.key -aes256 -passout pass:secret | tr '\n' ' ' >file`, `openssl ec -in ec.key -aes192 -passout pass:secret | sed 's/.*/\t&\r/' >file`,
		"certtool --to-p8 --load-privkey ec.key --password secret --outfile file", "ssh ec -N secret")
	add(sample{},
		"cp ec.key file", "p8 -nocrypt -outform DER", "p8 -passout pass:", "grep -v - ec.key >file", "openssl ec -in ec.key -outform DER -out file",
		"openssl ec -in ec.key -no_public -out file", "openssl ec -in ec.key -conv_form compressed -out file", "openssl ec -in ec.key -param_enc explicit -out file",
		"openssl ec -in ec.key -param_enc explicit | openssl pkey -out file", "(openssl ecparam -name prime256v1; openssl ec -in ec.key) >file",
		"certtool -k --infile ec.key --outfile file", "ssh ec -N ''")
	add(sample{key: "rsa"}, "cp rsa.key file", "openssl rsa -in rsa.key -traditional -text -out file",
		"openssl rsa -in rsa.key -traditional -outform DER -out file", "ssh rsa -N ''")
	add(sample{key: "rsa", password: "secret"}, "openssl rsa -in rsa.key -traditional -des3 -passout pass:secret -out file")
	add(sample{key: "rsa", chain: "rsa.pem", password: "secret"}, "cp rsa.p12 file")
	for _, curve := range []string{"P-224", "P-384", "P-521", "secp256k1", "brainpoolP256r1", "brainpoolP384t1", "brainpoolP512r1"} {
		add(sample{key: "new", password: "secret"}, "new -algorithm EC -pkeyopt ec_paramgen_curve:"+curve+"; p8 -in new.key")
	}
	add(sample{key: "new"}, "new -algorithm RSA -pkeyopt rsa_keygen_bits:1024 -pkeyopt rsa_keygen_pubexp:4294967297; cp new.key file")
	add(sample{key: "new", password: "secret"}, "new -algorithm ED25519; p8 -in new.key")

	const accents = "gr\u00fcn \u20ac"
	add(sample{chain: "chain.pem", password: accents},
		"p12 -passout 'pass:"+accents+"'", "p12 -legacy -passout 'pass:"+accents+"'",
		"p12 -passout 'pass:gru\u0308n \u20ac'",                          // decomposed, as on macOS
		"p12 -legacy -passout 'pass:gr\u00c3\u00bcn \u00e2\u0082\u00ac'", // the same characters as OpenSSL 1.0.2 saw them
		`p12 -passout pass:$'gr\xfcn \x80'`)                              // from a Windows code page
	add(sample{chain: "chain.pem", password: "gru\u0308n \U0001F511"}, "p12 -legacy -passout 'pass:gr\u00fcn \U0001F511'")
	return list
}

// TestPrograms reads files as other programs write them.
func TestPrograms(t *testing.T) {
	t.Parallel()
	for _, s := range samples() {
		t.Run(s.script, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t)
			d.run(s.script, "")
			var passwords []string
			if s.password != "" {
				passwords = []string{s.password}
				if _, err := read(d.bytes("file"), "", "wrong"); !errors.Is(err, errPassword) {
					t.Errorf("with a wrong password: %v", err)
				}
			}
			key, err := read(d.bytes("file"), "", passwords...)
			d.check(key, err, cmp.Or(s.key, "ec"), s.chain)
		})
	}
}

// TestCauses gives the right password for files that cannot be imported.
func TestCauses(t *testing.T) {
	t.Parallel()
	for script, says := range map[string]string{
		"new -algorithm ED448; p8 -in new.key": "type Ed448",
		"new -algorithm X448; openssl pkcs12 -export -nocerts -inkey new.key -passout pass:secret -out file":     "type X448",
		"new -algorithm EC -pkeyopt ec_paramgen_curve:P-192; p8 -in new.key":                                     "curve P-192",
		"new -algorithm EC -pkeyopt ec_paramgen_curve:sect283k1 -pkeyopt ec_param_enc:explicit; cp new.key file": "custom parameters",
		"new -algorithm RSA -pkeyopt rsa_keygen_bits:1024 -pkeyopt rsa_keygen_primes:3; p8 -in new.key":          "multi-prime",
		"openssl dsaparam -genkey 1024 | openssl dsa -aes128 -passout pass:secret -out file":                     "type DSA",
		"iconv -t UTF-16BE ec.key >file":                               "UTF-16 with a byte order mark",
		"cp chain.pem file":                                            "only certificates",
		"openssl x509 -in ec.pem -outform DER -out file":               "only certificates",
		"p12 -nokeys":                                                  "only certificates",
		"cp ec.csr file":                                               "it is a certificate request",
		"cp ec.pub file":                                               "it is a public key",
		"openssl rsa -in rsa.key -RSAPublicKey_out -out file":          "it is a public key",
		"chmod 600 ec.key; ssh-keygen -y -f ec.key >file":              "SSH public key",
		`jose jwk gen -i '{"alg":"ES256"}' | jose jwk pub -i- -o file`: "without a private JWK",
		"echo -----BEGIN PGP PRIVATE KEY BLOCK----- >file":             "OpenPGP",
		"gzip <ec.key >file":                                           "archive",
		">file":                                                        "it is empty",
		"echo 0 keys are here >file":                                   "there is no private key",
		"head -c 900 chain.p12 >file":                                  "cut off",
		"iconv -f latin1 -t utf8 chain.p12 >file":                      "conversion to text",
		"(cat ec.key; head -5 ec.pem) >file":                           "cut off",
		"(cat ec.key; sed 3d ec.pem) >file":                            "cut off",
		"sed 3d rsa.key >file":                                         "cut off",
		"openssl rsa -in rsa.key -traditional -aes128 -passout pass:secret | sed 9d >file": "damaged",
	} {
		t.Run(script, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t)
			d.run(script, "")
			_, err := read(d.bytes("file"), "", "secret")
			refused(t, err, says)
		})
	}
}

// TestConversions runs the command that a refusal names. The result has the same key, and needs a password.
func TestConversions(t *testing.T) {
	t.Parallel()
	const name = "it's my key"
	for _, c := range []struct{ script, says, key, chain, more string }{
		{"p12 -keypbe camellia-128-cbc", "Camellia", "ec", "chain.pem", ""},
		{"p12 -certpbe aria-128-cbc", "ARIA", "ec", "chain.pem", ""},
		{"p12 -macalg sm3", "SM3", "ec", "chain.pem", ""},
		{"p8 -v2 seed-cbc -outform DER", "SEED", "ec", "", ""},
		{"openssl ec -in ec.key -camellia256 -passout pass:secret -out file", "CAMELLIA-256-CBC", "ec", "", ""},
		{"store -srckeystore chain.p12 -deststoretype JKS", "JKS", "ec", "chain.pem", ""},
		{"store -srckeystore chain.p12 -deststoretype JCEKS", "JCEKS", "ec", "chain.pem", ""},
		{"store -srckeystore chain.p12 -deststoretype BKS $bc", "BKS", "ec", "chain.pem", ""},
		{"openssl rsa $legacy -in rsa.key -outform PVK -pvk-strong -passout pass:secret -out file", "PVK", "rsa", "", ""},
		{"openssl rsa -in rsa.key -outform MSBLOB -out file", "key blob", "rsa", "", ""},
		{"ssh ec -N secret -Z aes256-gcm@openssh.com", "OpenSSH", "ec", "", ""},
		{"openssl ec -in ec.key -out sec1; puttygen sec1 -o file; echo secret >typed", "PuTTY", "ec", "", " --new-passphrase typed"}, // it reads only a terminal
	} {
		t.Run(c.says, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t)
			d.run(c.script+"; mv file "+text.ShellWord(name), "")
			_, err := newFile(name, typist(&[]string{"secret"})).read(d.bytes(name), "")
			refused(t, err, c.says)
			if t.Failed() {
				return
			}

			_, advice, _ := strings.Cut(err.Error(), "and import ")
			result, command, ok := strings.Cut(advice, ":\n  ")
			if !ok {
				t.Fatalf("no command: %v", err)
			}

			d.run(command+c.more, strings.Repeat("secret\n", 5))
			key, err := read(d.bytes(result), "", "secret")
			d.check(key, err, c.key, c.chain)
		})
	}
}

func TestSeveralKeys(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.run("cp chain.p12 file; store -srckeystore rsa.p12; cat ec.key rsa.key chain.pem >both", "")
	_, err := read(d.bytes("file"), "", "secret")
	refused(t, err, "2 private keys. Choose one:\n  --key ec   (EC P-256, CN=www)\n  --key rsa   (RSA 2048, CN=Root)")
	_, err = read(d.bytes("file"), "2", "secret")
	refused(t, err, `no key "2"`)
	key, err := read(d.bytes("file"), "EC", "secret")
	d.check(key, err, "ec", "chain.pem")
	_, err = read(d.bytes("both"), "")
	refused(t, err, "--key 2   (RSA 2048, CN=Root)")
	key, err = read(d.bytes("both"), "2")
	d.check(key, err, "rsa", "rsa.pem")
	if len(key.Others) != 1 || key.Others[0].Subject.String() != "CN=www" {
		t.Errorf("%d certificates of other keys", len(key.Others))
	}
}

func TestNothingIsDropped(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.run(`openssl pkey -in rsa.key -outform DER -out der; cat der ec.key >der-pem; cat ec.key der >pem-der
		openssl req -new -key ec.key -subj /CN=www | cat - ec.key >request
		cp chain.p12 aes; keytool -genseckey -keystore aes -storepass secret -alias data -keyalg AES -keysize 256`, "")
	for _, c := range []struct{ file, choice, want string }{{"der", "", ""}, {"der-pem", "2", "1 other private key"},
		{"pem-der", "2", "1 other private key"}, {"request", "", "a certificate request"}, {"aes", "", `the secret "data"`}} {
		if key, err := newFile(c.file, typist(&[]string{"secret"})).read(d.bytes(c.file), c.choice); err != nil {
			t.Errorf("%s: %v", c.file, err)
		} else if got := strings.Join(key.LeftOut, ", "); got != c.want {
			t.Errorf("%s: %q is left out, want %q", c.file, got, c.want)
		}
	}
}

func TestPSS(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.run("new -algorithm RSA-PSS -pkeyopt rsa_keygen_bits:1024 -pkeyopt rsa_pss_keygen_md:sha256; p8 -in new.key; "+
		"openssl req -x509 -key new.key -subj /CN=PSS >>file", "")
	key, err := read(d.bytes("file"), "", "secret")
	if err != nil || !key.PSS || len(key.Own) != 1 {
		t.Fatalf("%v, or not marked, or without its certificate", err)
	}
	d.run("openssl pkey -inform DER -check -noout", string(key.Private))
}

func TestJWK(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.run(`jose jwk gen -i '{"alg":"ES384","kid":"a"}' -i '{"alg":"ES256","kid":"b"}' -s -o set; jose fmt -j set -g keys -g 1 -o one; jose fmt -j one -g x -u- | jose b64 dec -i- -O x`, "")
	for file, choice := range map[string]string{"set": "b", "one": ""} {
		if key, err := read(d.bytes(file), choice); err != nil || !bytes.HasPrefix(key.Public.Point()[1:], d.bytes("x")) {
			t.Errorf("%s: %v, or another key", file, err)
		}
	}
}
