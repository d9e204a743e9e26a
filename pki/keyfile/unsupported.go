package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/internal/text"
)

// unsupported is a cause that another program can remove by converting the file.
type unsupported string

func (u unsupported) Error() string { return string(u) }

func unknownError(what, oid string) error {
	if oid == "" {
		return errParameters
	}
	cause := fmt.Sprintf("the %s %s is not supported", what, nameOf(oid))
	if notInOpenSSL.MatchString(cause) {
		return errors.New(cause + ": export the key again with AES, from the program that wrote the file")
	}
	return unsupported(cause)
}

// notInOpenSSL are the algorithms that common builds of OpenSSL lack, so that a conversion would fail.
var notInOpenSSL = regexp.MustCompile(`GOST|IDEA|MD2|RC5`)

// names has object identifiers, and arcs, of what is not supported.
var names = map[string]string{
	"1.2.840.10040.4.1": "DSA", "1.3.14.3.2.12": "DSA", "1.2.840.113549.1.3.1": "Diffie-Hellman", "1.2.840.10046.2.1": "Diffie-Hellman",
	"1.3.101.110": "X25519", "1.3.101.111": "X448", "1.3.101.113": "Ed448",
	"1.2.840.113549.1.9.16.3.17": "HSS/LMS", "1.3.6.1.5.5.7.6.34": "XMSS", "1.3.6.1.5.5.7.6.35": "XMSS-MT",
	"2.16.840.1.101.3.4.3": "SLH-DSA or another NIST signature", "2.16.840.1.101.3.4.4": "ML-KEM", "1.2.840.113549.1.1.7": "RSA-OAEP",

	"1.2.840.10045.3.1.1": "P-192", "1.2.840.10045.3": "of X9.62", "1.3.132.0": "of SEC 2", "1.3.36.3.3.2.8": "of Brainpool",
	"1.2.156.10197.1.301": "SM2", "1.2.156.10197.1.104": "SM4", "1.2.156.10197.1.401": "SM3", "1.2.643": "GOST",

	"1.2.392.200011.61.1.1": "Camellia", "1.2.410.200046.1.1": "ARIA", "1.2.410.200004.1": "SEED", "1.3.6.1.4.1.188.7.1.1": "IDEA",
	"1.3.6.1.4.1.3029.1": "Blowfish", "1.2.840.113533.7.66": "CAST5", "1.2.840.113549.3.4": "RC4 in PBES2", "1.2.840.113549.3.8": "RC5",
	"2.16.840.1.101.3.4.1": "AES in a rare mode", pkcs5 + "1": "PBE with MD2", pkcs5 + "4": "PBE with MD2",
	rsaHash + "2": "MD2", rsaHash + "4": "MD4", "1.3.36.3.2.1": "RIPEMD-160",
}

func nameOf(oid string) string {
	if name, ok := names[oid]; ok {
		return name
	}
	for arc := oid; strings.Contains(arc, "."); {
		arc = arc[:strings.LastIndex(arc, ".")]
		if name, ok := names[arc]; ok {
			return fmt.Sprintf("%s (%s)", name, oid)
		}
	}
	return oid
}

// convert adds a command to an unsupported cause. In the command, %[1]s is the file and %[2]s the result. Each command
// asks for a password for the result, so that no plaintext key is written.
func (f *file) convert(err error, extension, command string) error {
	if _, ok := errors.AsType[unsupported](err); !ok {
		return err
	}
	from := f.path
	to := strings.TrimLeft(filepath.Base(f.path), "-") + ".converted." + extension
	if strings.HasPrefix(from, "-") {
		from = "./" + from
	}
	return fmt.Errorf("%w. Convert the file with this command, and import %s:\n  %s", err, to, fmt.Sprintf(command, text.ShellWord(from), text.ShellWord(to)))
}

const legacyProvider = " -provider default -provider legacy"

func (f *file) convertKey(err error) error {
	if _, ok := errors.AsType[unsupported](err); ok && len(f.certs) > 0 {
		err = fmt.Errorf("%w. A conversion keeps only the key, so import the certificates afterwards with \"keyferry keys import-certificate\"", err)
	}
	return f.convert(err, "pem", "openssl pkcs8 -topk8 -in %s -out %s"+legacyProvider)
}

func (f *file) convertPKCS12(err error) error {
	return f.convert(err, "pem", "openssl pkcs12 -in %s -aes256 -out %s"+legacyProvider)
}

func (f *file) convertOpenSSH(err error) error {
	return f.convert(err, "key", "cp %[1]s %[2]s && ssh-keygen -p -a 16 -Z aes256-ctr -f %[2]s")
}

func (f *file) convertKeystore(kind, options string) error {
	return f.convert(unsupported("this is a Java keystore ("+kind+"), which is not supported"), "p12",
		"keytool -importkeystore -srckeystore %s -srcstoretype "+kind+" -destkeystore %s -deststoretype PKCS12"+options)
}

// foreignBinary recognizes formats that are not supported by their first bytes.
func (f *file) foreignBinary(b []byte) error {
	begins := func(prefix string) bool { return bytes.HasPrefix(b, []byte(prefix)) }
	switch {
	case begins("\xfe\xed\xfe\xed"):
		return f.convertKeystore("JKS", "")
	case begins("\xce\xce\xce\xce"):
		return f.convertKeystore("JCEKS", "")
	case begins("\x00\x00\x00\x02\x00\x00\x00\x14"), begins("\x00\x00\x00\x01\x00\x00\x00\x14"): // a version and the size of a salt
		return f.convertKeystore("BKS", " -providerclass org.bouncycastle.jce.provider.BouncyCastleProvider -providerpath /usr/share/java/bcprov.jar")
	case begins("\x1e\xf1\xb5\xb0"):
		return f.convert(unsupported("this is a Microsoft PVK file, which is not supported"), "pem", "openssl rsa -inform PVK -in %s -aes256 -out %s"+legacyProvider)
	case begins("\x07\x02\x00\x00"):
		return f.convert(unsupported("this is a Microsoft key blob, which is not supported"), "pem", "openssl rsa -inform MSBLOB -in %s -aes256 -out %s")
	case begins("\x94"), begins("\x95"), begins("\xc5") && len(b) > 3 && (b[2] == 4 || b[3] == 4): // a secret key packet
		return errOpenPGP
	case begins("PK\x03\x04"), begins("\x1f\x8b"), begins("7z\xbc\xaf"):
		return errors.New("this is an archive: extract the key file from it")
	case begins("SQLite format 3"):
		return errors.New("this is a database: if it belongs to Firefox or NSS, export the key with \"pk12util -o\"")
	case begins("0\xef\xbf\xbd"), begins("0\xc2\x82"), begins("\xff\xfe0\x00") && len(b) > 5 && (b[4] > 0x7f || b[5] != 0):
		return errors.New("the file was damaged by a conversion to text: copy it again as a binary file")
	}

	return nil
}

var errOpenPGP = errors.New("this is an OpenPGP (GnuPG) file, which is not supported: create a new key")

func (f *file) foreignText(text string) error {
	switch {
	case text == "":
		return errors.New("there is no private key in this file: it is empty")
	case strings.HasPrefix(text, "PuTTY-User-Key-File-"):
		return f.convert(unsupported("this is a PuTTY key, which is not supported"), "key", "puttygen %s -P -O private-openssh-new -o %s")
	case strings.Contains(text, "-----BEGIN PGP "):
		return errOpenPGP
	case strings.HasPrefix(text, "ssh-"), strings.HasPrefix(text, "ecdsa-sha2-"), strings.HasPrefix(text, "---- BEGIN SSH2 PUBLIC"):
		f.actualType = "an SSH public key"
	}
	return nil
}

// printable keeps text from a file from controlling the terminal.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) {
			return r
		}
		return '?'
	}, s)
}
