package keyfile

import (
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
	"golang.org/x/crypto/ssh"
)

// The formats in this file are read by libraries.

const openSSHLabel = "OPENSSH PRIVATE KEY"

func (f *file) openSSH(content []byte) (*Key, error) {
	text := pem.EncodeToMemory(&pem.Block{Type: openSSHLabel, Bytes: content})
	defer clear(text)
	key, err := ssh.ParseRawPrivateKey(text)
	if locked, ok := errors.AsType[*ssh.PassphraseMissingError](err); ok {
		if public := locked.PublicKey; public != nil && public.Type() != ssh.KeyAlgoRSA && !strings.HasPrefix(public.Type(), "ecdsa-") {
			return nil, otherType(sshType(public.Type()))
		}
		err = f.passwords.unlock("the key", func(p password) (bool, error) {
			if len(p.octets[0]) == 0 { // OpenSSH does not encrypt with an empty one
				return false, nil
			}
			key, err = ssh.ParseRawPrivateKeyWithPassphrase(text, p.octets[0]) // it limits the rounds
			if errors.Is(err, x509.IncorrectPasswordError) {
				return false, nil
			} else if err != nil {
				return false, f.convertOpenSSH(unreadableSSH(err))
			}
			return true, nil
		})
		if err != nil {
			return nil, err
		}
	}
	if err != nil { // also for AEAD ciphers, whose tag the library takes for trailing data
		return nil, f.convertOpenSSH(unreadableSSH(err))
	}
	return f.fromLibrary(key)
}

func unreadableSSH(err error) error {
	return unsupported(fmt.Sprintf("the OpenSSH key is damaged, or its type or cipher is not supported (%s)", printable(err.Error())))
}

func sshType(name string) string {
	if name == ssh.KeyAlgoED25519 {
		return "Ed25519"
	}
	return printable(name)
}

// scanJWK reads a JSON Web Key or a set of them (RFC 7517).
func (f *file) scanJWK(text []byte) error {
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(text, &set) != nil {
		return damaged("the JSON")
	}
	if set.Keys == nil {
		set.Keys = append(set.Keys, text)
	}
	for _, raw := range set.Keys {
		var head struct{ Kty, Kid, D string }
		if json.Unmarshal(raw, &head) != nil || head.D == "" {
			f.instead = "JSON without a private JWK"
			continue
		}
		err := f.add(entry{head.Kid, raw, func() (*Key, error) {
			var jwk jose.JSONWebKey
			if len(raw) > 64<<10 { // the library checks numbers of any size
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
	switch key.(type) {
	case *rsa.PrivateKey, *ecdsa.PrivateKey:
	case ed25519.PrivateKey, *ed25519.PrivateKey:
		return nil, otherType("Ed25519")
	default:
		return nil, otherType(fmt.Sprintf("%T", key))
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, errKey
	}
	defer clear(der)
	return f.plainKey(parse(der))
}
