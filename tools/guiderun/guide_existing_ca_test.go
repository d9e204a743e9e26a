package guiderun

import "strings"

// createLegacyCA creates the token of a CA that is older than the cluster, and returns its serial number. Its four keys come from three
// programs with their default settings. The files ocsp.key and web.p12 remain.
func createLegacyCA(m *Machine) string {
	serial := createToken(m, "LegacyCA")
	m.Write("pkcs11.cfg", "name = legacy\nlibrary = /usr/lib/softhsm/libsofthsm2.so\nslot = "+slotNumber(m, serial))
	m.Must(useSoftHSM + `new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-384 -nodes"
		$new -subj "/O=Example/CN=Example Legacy CA" -days 3650 -keyout ca.key -out ca.crt -addext keyUsage=critical,keyCertSign,cRLSign
		$new -subj /CN=ca.example.com -days 365 -keyout web.key -out web.crt -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:false
		openssl genpkey -algorithm RSA -out ocsp.key
		openssl x509 -in ca.crt -outform DER -out ca.der
		openssl pkcs12 -export -inkey web.key -in web.crt -name webkey -out web.p12 -passout ` + quote("pass:"+password) + `
		softhsm2-util --import ca.key --token LegacyCA --label signKey --id 01 --pin ` + quote(slotCode) + `
		softhsm2-util --import ocsp.key --token LegacyCA --label ocspKey --id 02 --pin ` + quote(slotCode) + `
		keytool -importkeystore -srckeystore web.p12 -srcstorepass ` + quote(password) + ` -destkeystore NONE -deststoretype PKCS11 \
			-addprovider SunPKCS11 -providerarg pkcs11.cfg -deststorepass ` + quote(slotCode) + `
		rm ca.key web.key`)
	asProgram(m, "LegacyCA", "--write-object ca.der --type cert --label signKey --id 01")
	asProgram(m, "LegacyCA", "--keypairgen --key-type EC:prime256v1 --label testKey --id 04")
	return serial
}

// slotNumber returns the PKCS#11 slot of a token in SoftHSM.
func slotNumber(m *Machine, serial string) string {
	return m.w.find(m.Must(useSoftHSM+"softhsm2-util --show-slots"), `(?m)^Slot (\d+)\n(?: .*\n)*? +Serial number: +`+serial, 0)
}

// clonePartnerCA gives node1 the slot PartnerCA, and node2 a copy of the files of its token.
func clonePartnerCA(w *World) {
	node1 := w.On("node1")
	serial := createToken(node1, "PartnerCA")
	asProgram(node1, "PartnerCA", "--keypairgen --key-type EC:prime256v1 --label partnerKey --id 01")
	tokens := strings.TrimSpace(node1.Must(`sed -n 's/^directories.tokendir *= *//p' /etc/keyferry/softhsm2.conf`))
	node1.Must(`cp -a "$(dirname "$(grep -l PartnerCA ` + tokens + `/*/token.object)")" /mnt/clone`)
	w.On("node2").Must("mv /mnt/clone " + tokens)

	node1.Await("keyferry slots create PartnerCA --for online-ca --node node1 --yes --serial "+serial+" <<<"+quote(slotCode), "stored")
	w.On("node2").Await("keyferry keys list", "partnerKey")
	w.Means("7c1d09e2b54a3f86", serial)
}

// verifyLinks checks that each root accepts what the other key has issued, and only with the link certificate.
func verifyLinks(w *World) {
	node1 := w.On("node1")
	node1.Must(`keyferry keys certificate LegacyCA signKey-2027 --save pem --file new.crt
		openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=www.example.com -keyout www.key -out www.csr
		keyferry keys sign-request LegacyCA signKey-2027 www.csr --purpose tls | openssl x509 -out www.crt
		openssl x509 -in new-with-old.pem -out forward.crt
		openssl x509 -in old-with-new.pem -out backward.crt
		openssl verify -CAfile ca.crt -untrusted forward.crt www.crt
		openssl verify -CAfile new.crt -untrusted backward.crt web.crt`)
	if r := node1.Try("openssl verify -CAfile ca.crt www.crt"); !r.Failed {
		w.Errorf("the old root accepts a certificate of the new key without a link: %s", r.Output)
	}
}

// changeStoredCode changes the code of a slot in stored mode by way of manual mode.
func changeStoredCode(w *World) {
	w.On("node1").Must(`keyferry slots mode PartnerCA manual --node all --yes
		printf '%s\n' ` + quote(slotCode) + ` 'another long code' | keyferry slots change-code PartnerCA --node all --yes
		keyferry slots mode PartnerCA stored --node all --yes <<<'another long code'`)
}

// refuses checks that a command fails on node1, and why.
func refuses(w *World, command, reason string) {
	if r := w.On("node1").Try(command); !r.Failed || !strings.Contains(r.Output, reason) {
		w.Errorf("%s should fail with %q, but prints:\n%s", command, reason, r.Output)
	}
}

func init() {
	scenarios["existing-ca"] = Scenario{Start: emptyCluster, Varies: []string{`signKey-(\d{4})`}, Steps: []Step{
		{Block: "hsm show", Until: "LegacyCA", Before: func(w *World) {
			for _, name := range threeNodes {
				backUpToNAS(w.On(name))
			}
			w.On("node1").Type("keyferry backup code")
			w.Means("453cf2bfe294c9ec", createLegacyCA(w.On("node1")))
		}, After: func(w *World) {
			dryRun := w.toReal("keyferry slots create LegacyCA --serial 453cf2bfe294c9ec --dry-run")
			refuses(w, dryRun+" <<<wrong", "is wrong; it was tried once")
			w.On("node1").Await(dryRun+" <<<"+quote(slotCode), "0 of 4 keys can be copied")
			refuses(w, w.toReal("keyferry slots create LegacyCA --serial 453cf2bfe294c9ec --node all <<<wrong"), "on node1, and was not tried on node2, node3")
		}},
		{Block: "--for online-ca", After: func(w *World) {
			asProgram(w.On("node3"), "LegacyCA", "--list-objects")
			w.On("node1").Type(w.toReal("keyferry slots create LegacyCA --serial 453cf2bfe294c9ec --for online-ca --node all")) // it can be repeated
		}},
		{Block: "keys show", Until: `keys import`, After: func(w *World) {
			w.On("node1").Await("keyferry keys show LegacyCA testKey", `(?s)import-certificate LegacyCA testKey FILE.*--type ec-p256 --purpose ca`)
			w.On("node1").Await("keyferry keys show LegacyCA webkey", `(?s)has to allow new-other.*--purpose other`)
		}},
		{Block: "create PartnerCA", Before: clonePartnerCA, After: func(w *World) {
			w.On("node1").Must("keyferry wait PartnerCA partnerKey --nodes 2")
			w.On("node3").Await("keyferry slots create PartnerCA --yes <<<wrong-but-long-code 2>&1 || true", `is not that of slot "PartnerCA"`)
			w.On("node3").Type("keyferry slots create --all")
			w.On("node3").Await("keyferry slots", "PartnerCA +node3 +stored")
			asProgram(w.On("node3"), "PartnerCA", "--list-objects")
			refuses(w, "keyferry keys import LegacyCA ocsp.key otherKey", `has this key with the label "ocspKey"`)
		}},
		{Block: "keys import", After: func(w *World) {
			w.On("node3").Write("web.p12.txt", w.On("node1").Must("base64 web.p12"))
			w.On("node3").Type("base64 -di web.p12.txt >web.p12; keyferry keys import LegacyCA web.p12")
			w.On("node1").Must("keyferry wait LegacyCA ocspKey --nodes 3; keyferry wait LegacyCA webkey --nodes 3")
			w.On("node2").Must("keyferry backup create --check=false") // the key of PartnerCA cannot be copied
			w.On("node1").Await("keyferry keys show LegacyCA webkey", `(?s)Backup +backed up.*(node\d +present +webkey +\w+ +2 .*){3}`)

			refuses(w, "keyferry keys import LegacyCA ocsp.key", `already has this key, with the label "ocspKey"`)
			w.On("node1").Await("keyferry keys import LegacyCA ocsp.key --if-not-exists 2>&1", "Unchanged")
			refuses(w, "openssl genpkey -algorithm ed25519 -out wrong.key; keyferry keys import LegacyCA wrong.key", "has none of the keys of slot")
		}},
		{Block: "keys show", Until: `(?s)Backup +backed up.*Non-extractable +yes.*(node\d +present .*){3}`},
		{Block: "keys create", After: func(w *World) {
			refuses(w, "keyferry keys certify LegacyCA signKey-2027 --like testKey", "has no certificate on the token")
			w.On("node1").Await("keyferry keys request LegacyCA signKey-2027 --like signKey | openssl req -noout -subject", "Example Legacy CA")
			w.On("node1").Must("keyferry wait LegacyCA signKey-2027 --nodes 3")
			w.On("node2").Await("keyferry keys certify LegacyCA signKey-2027 --like signKey 2>&1 || true", "node2 does not have the key signKey .* such as node1")
		}},
		{Block: "--like", After: func(w *World) {
			refuses(w, "keyferry keys sign-request LegacyCA signKey --link webkey", "has no CA certificate")
			refuses(w, "keyferry keys sign-request LegacyCA signKey", "name either the file")
		}},
		{Block: "--link", After: verifyLinks},
		{Block: "keys accept"},
		{Block: "--on-nodes"},
		{Block: "slots mode", After: changeStoredCode},
	}}
}
