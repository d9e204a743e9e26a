package main

import "testing"

func (b crlBench) refuses(command, says string) {
	b.Helper()
	b.n.refuses(says, "", b.args(command)...)
}

func TestRevocationTakesEffect(t *testing.T) {
	t.Parallel()
	b := newCRLBench(t)
	b.n.must(caCode+"\n", b.args("slots create Root --mode manual")...)
	b.run("keys create Root root --purpose ca")
	b.run("keys certify Root root --purpose ca --name Root")
	b.save("leaf.pem", b.run("keys sign-request Root root @leaf.csr --purpose tls"))

	const revoke = "keys crl revoke Root root --file @leaf.pem --reason "
	b.refuses(revoke+"superseded --sign=false", "not switched on")
	b.refuses(revoke+"ca-compromise", "not the certificate of a CA")
	b.run(revoke+"superseded", "signed the CRL with the number 1", "valid for 365 days, signed by people")
	b.run(revoke+"superseded", "Number 1")

	b.run("slots deactivate Root --backup=false")
	b.refuses(revoke+"cessation-of-operation", "the certificate was revoked, but no CRL lists it yet")
	b.refuses(revoke+"cessation-of-operation", "the certificate was revoked, but no CRL lists it yet")
	b.refuses("keys crl show Root root --file @root.crl", "lacks 1 revocation")

	b.n.must(caCode+"\n", b.args("slots activate Root")...)
	b.run(revoke+"cessation-of-operation", "signed the CRL with the number 2")
	b.run("keys crl show Root root --file @root.crl")

	b.run("keys crl enable Root root --public", "valid for 365 days, signed by people")
	b.run("keys crl disable Root root")
	b.refuses(revoke+"key-compromise", "not switched on")
}

func TestCompromiseIsRemembered(t *testing.T) {
	t.Parallel()
	b := newCRLBench(t)
	for _, name := range []string{"root", "other", "sub", "low"} {
		b.run("keys create CA " + name + " --purpose ca")
	}

	const address = " --crl-url http://pki.example.com/ca.crl"
	b.run("keys certify CA root --purpose ca --name Root")
	b.run("keys certify CA other --purpose ca --name Other")
	b.run("keys certify CA sub --purpose ca --name Sub --ca root --path-length 1" + address)
	b.run("keys certify CA low --purpose ca --name Low --ca sub" + address)
	b.save("sub.pem", b.run("keys certificate CA sub --save pem"))

	b.run("keys crl revoke CA root --file @sub.pem --reason superseded")
	for _, ca := range []string{"sub", "low"} {
		b.refuses("keys sign-request CA "+ca+" @leaf.csr --purpose tls", "the certificate of CN=Sub was revoked")
	}
	b.run("keys crl enable CA sub")
	b.run("keys crl sign CA sub", "signed the CRL with the number 1")
	b.run("keys certify CA sub --replace --dry-run")

	b.run("keys crl revoke CA root --file @sub.pem --reason ca-compromise")
	b.run("keys crl revoke CA root --file @sub.pem --reason superseded")
	for _, command := range []string{"certify CA sub --replace", "certify CA sub --replace --self-signed", "request CA sub"} {
		b.refuses("keys "+command, "this key was compromised")
	}

	b.save("leaf.pem", b.run("keys sign-request CA root @leaf.csr --purpose tls"))
	b.save("renewed.pem", b.run("keys sign-request CA root @leaf.csr --purpose tls"))
	b.n.finds("1 other certificate", "", b.args("keys crl revoke CA root --reason key-compromise --file @renewed.pem")...)
	b.run("keys crl revoke CA root --reason key-compromise --serial " + b.openssl("x509 -in @leaf.pem -noout -serial"))
	for _, ca := range []string{"root", "other"} {
		b.refuses("keys sign-request CA "+ca+" @leaf.csr --purpose tls", "this key was compromised")
	}
}

func TestRevocationThatProgramsDoNotLearnOfIsNoSuccess(t *testing.T) {
	t.Parallel()
	b := newCRLBench(t)
	b.openssl("req -x509 -newkey rsa:2048 -nodes -keyout @old.key -out @old.pem -subj /CN=Old -days 3650 " +
		"-addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign")
	b.save("old.both", b.openssl("pkey -in @old.key")+b.openssl("x509 -in @old.pem"))
	b.run("keys import CA @old.both --confirm --label old")
	b.run("keys crl enable CA old")

	const revoke = "keys crl revoke CA old --unrecorded --reason superseded --serial "
	b.refuses(revoke+"0x1f", "the certificate was revoked, but no CRL lists it yet")
	b.run(revoke + "0x2f --sign=false")
	b.run("keys crl confirm CA old")
	b.run("keys crl sign CA old", "Entries 2")

	b.run("keys certify CA old --replace --name Renamed --confirm")
	b.n.finds("2 revoked certificates that the CA issued under another name", "", b.args("keys crl sign CA old")...)
	b.n.finds("under another name", "", b.args(revoke+"0x3f")...)
}
