package keyfile

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/ssh"
)

// The formats in this file are read by libraries.

const openSSHLabel = "OPENSSH PRIVATE KEY"

func (f *file) openSSH(content []byte) (*Key, error) {
	if err := f.checkSSH(content); err != nil {
		return nil, err
	}

	text := pem.EncodeToMemory(&pem.Block{Type: openSSHLabel, Bytes: content})
	defer clear(text)
	key, err := ssh.ParseRawPrivateKey(text)
	if _, locked := errors.AsType[*ssh.PassphraseMissingError](err); locked {
		err := f.passwords.unlock("the key", func(p password) (bool, error) {
			if len(p.octets[0]) == 0 { // OpenSSH does not encrypt with an empty one
				return false, nil
			}
			key, err = ssh.ParseRawPrivateKeyWithPassphrase(text, p.octets[0])
			return !errors.Is(err, x509.IncorrectPasswordError), nil
		})
		if err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, errKey
	}
	return f.fromLibrary(key)
}

// checkSSH rejects what the library cannot read, based on the unencrypted part of the file.
func (f *file) checkSSH(content []byte) error {
	const bcryptWork = 50_000 // of one round; this allows fewer than the library does
	in := cryptobyte.String(bytes.TrimPrefix(content, []byte("openssh-key-v1\x00")))
	field := func(from *cryptobyte.String) (s cryptobyte.String) {
		var n uint32
		if from.ReadUint32(&n) {
			from.ReadBytes((*[]byte)(&s), int(n))
		}
		return s
	}

	cipher := string(field(&in))
	_ = field(&in)
	options := field(&in)
	in.Skip(4) // the number of keys
	public := field(&in)
	var rounds uint32
	field(&options) // the salt
	options.ReadUint32(&rounds)

	switch kind := string(field(&public)); {
	case kind == "":
		return errKey
	case kind == "ssh-dss":
		return otherType("DSA")
	case kind != ssh.KeyAlgoRSA && kind != ssh.KeyAlgoED25519 && !strings.HasPrefix(kind, "ecdsa-"):
		return otherType(fmt.Sprintf("%.64q", kind))
	case cipher != "none" && cipher != "aes256-ctr" && cipher != "aes256-cbc":
		return f.convertOpenSSH(unsupported(fmt.Sprintf("the OpenSSH cipher %.64q is not supported", cipher)))
	}

	return f.convertOpenSSH(f.work.spend(int64(rounds) * bcryptWork))
}

// scanJWK reads a JSON Web Key or a set of them (RFC 7517).
func (f *file) scanJWK(text []byte) error {
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(text, &set) != nil {
		return damagedError("the JSON")
	}
	if set.Keys == nil {
		set.Keys = append(set.Keys, text)
	}

	for _, raw := range set.Keys {
		var head struct{ Kid, N, D, P, Q string }
		if json.Unmarshal(raw, &head) != nil || head.D == "" {
			f.actualType = "JSON without a private JWK"
			f.leaveOut("a secret or public JWK")
			continue
		}

		err := f.add(entry{head.Kid, raw, func() (*Key, error) {
			var jwk jose.JSONWebKey
			if max(len(head.N), len(head.D), len(head.P), len(head.Q)) > maxRSABits/6+4 { // the library computes with numbers of any size
				return nil, errKey
			}
			if err := jwk.UnmarshalJSON(raw); err != nil {
				return nil, fmt.Errorf("the JWK is damaged or not supported (%s): export the key as PKCS #8", printable(err.Error()))
			}
			for _, c := range jwk.Certificates {
				if err := f.addCertificate(parse(c.Raw)); err != nil {
					return nil, err
				}
			}
			return f.fromLibrary(jwk.Key)
		}})
		if err != nil {
			return err
		}
	}

	return nil
}

func (f *file) fromLibrary(key crypto.PrivateKey) (*Key, error) {
	switch k := key.(type) {
	case *rsa.PrivateKey, *ecdsa.PrivateKey, ed25519.PrivateKey:
	case *ed25519.PrivateKey: // from OpenSSH
		key = *k
	default:
		return nil, errKey
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, errKey
	}
	defer clear(der)
	return f.plainKey(parse(der))
}
