package keywrap

import (
	"bytes"
	"encoding/asn1"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/pki/pemtext"
)

// shortest is the size of an AES-128 key that is wrapped for an RSA key of 2048 bits.
const shortest = 256 + 24

// ErrNotWrapped is the error for a key file, or another file in PEM or DER.
var ErrNotWrapped = errors.New("this is a key file, a public key or a certificate, and no wrapped key")

// Decode returns the bytes of a wrapped key. The file may be raw, base64, hexadecimal, or the JSON of Azure, CloudHSM or OpenBao.
// Key files are refused, so that a command does not send them to the daemon by mistake.
func Decode(file []byte) ([]byte, error) {
	if len(file) > MaxFile {
		return nil, fmt.Errorf("the file has more than %d KiB, so it is no wrapped key", MaxFile>>10)
	}

	wrapped := file
	if !isDER(file) && pemtext.IsText(file) {
		var err error
		if wrapped, err = decodeText(file); err != nil {
			return nil, err
		}
	}

	switch n := len(wrapped); {
	case n == 0:
		return nil, errors.New("the file of the wrapped key is empty")
	case isDER(wrapped):
		return nil, ErrNotWrapped
	case n < shortest:
		return nil, fmt.Errorf("the wrapped key has only %d bytes: it must be the AES key under RSA-OAEP, followed by the key under RFC 5649", n)
	}
	return wrapped, nil
}

func decodeText(file []byte) ([]byte, error) {
	if !isJSON(file) {
		if blocks, err := pemtext.Decode(file); len(blocks) > 0 || err != nil {
			return onlyBlock(blocks, err)
		}
	}

	content, err := files.Text(file)
	if err != nil {
		return nil, err
	}

	text := string(content)
	if isJSON(file) {
		if text, err = ciphertextOf(text); err != nil {
			return nil, err
		}
	}

	data, ok := fromDigits(text)
	if !ok {
		return nil, errors.New("the file of the wrapped key is text, but neither base64 nor hexadecimal: remove everything else from it")
	}
	return data, nil
}

func isJSON(file []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(files.Decode(file)), []byte("{"))
}

// onlyBlock returns the wrapped key in the result of pemtext.Decode.
func onlyBlock(blocks []pemtext.Block, err error) ([]byte, error) {
	isOther := func(b pemtext.Block) bool { return strings.Contains(b.Type, "PRIVATE") || isDER(b.Bytes) }
	switch {
	case err != nil:
		return nil, err
	case slices.ContainsFunc(blocks, isOther):
		return nil, ErrNotWrapped
	case len(blocks) > 1:
		return nil, fmt.Errorf("the file has %d wrapped keys: save one in each file", len(blocks))
	}
	return blocks[0].Bytes, nil
}

// ciphertextOf finds the wrapped key in a JSON file.
func ciphertextOf(text string) (string, error) {
	var file struct {
		Ciphertext string `json:"ciphertext"` // Azure
		Data       struct {
			Wrapped  string            `json:"wrapped_key_data"` // CloudHSM
			Versions map[string]string `json:"keys"`             // OpenBao
		} `json:"data"`
	}
	if json.Unmarshal([]byte(text), &file) != nil {
		return "", errors.New("the file of the wrapped key is not the expected JSON: save only its base64 text")
	}

	found := append(slices.Collect(maps.Values(file.Data.Versions)), file.Ciphertext, file.Data.Wrapped)
	found = slices.DeleteFunc(found, func(s string) bool { return s == "" })
	if len(found) != 1 {
		return "", fmt.Errorf("the JSON file has %d wrapped keys: save the base64 text of one", len(found))
	}
	return found[0], nil
}

// fromDigits decodes hexadecimal digits, or base64 in either alphabet.
func fromDigits(text string) ([]byte, bool) {
	text = strings.Trim(compact(text), `"`)
	if data, err := hex.DecodeString(strings.ReplaceAll(strings.TrimPrefix(text, "0x"), ":", "")); err == nil {
		return data, true
	}

	standard := strings.NewReplacer("-", "+", "_", "/").Replace(strings.TrimRight(text, "="))
	data, err := base64.RawStdEncoding.DecodeString(standard)
	return data, err == nil
}

// isDER reports whether data is one sequence of well-formed values. Ciphertext practically never is.
func isDER(data []byte) bool {
	var values []asn1.RawValue
	rest, err := asn1.Unmarshal(data, &values)
	return err == nil && len(values) > 1 && len(bytes.TrimSpace(rest)) == 0
}

// BYOK returns a wrapped key as the file that Azure Key Vault imports. keyID is the address of the vault's key exchange key.
func BYOK(wrapped []byte, keyID string) []byte {
	type header struct {
		KeyID      string `json:"kid"`
		Algorithm  string `json:"alg"`
		Encryption string `json:"enc"`
	}
	type byok struct {
		Version    string `json:"schema_version"`
		Header     header `json:"header"`
		Ciphertext string `json:"ciphertext"`
		Generator  string `json:"generator"`
	}

	file := byok{"1.0.0", header{keyID, "dir", "CKM_RSA_AES_KEY_WRAP"}, base64.RawURLEncoding.EncodeToString(wrapped), "Keyferry"}
	text, _ := json.MarshalIndent(file, "", "  ") // strings always encode
	return append(text, '\n')
}
