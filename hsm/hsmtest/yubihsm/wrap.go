package yubihsm

import (
	"bytes"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/rsa"
	"encoding/gob"
	"slices"
)

// exportKey wraps the value of a key as CKM_RSA_AES_KEY_WRAP does.
func (s *session) exportKey(in *input) []byte {
	by := s.use(in.uint16(), PublicWrapKey, CanExport)
	t := in.typ()
	require(t == PrivateKey || t == AESKey, badData)
	o := s.get(in.uint16(), t)
	o.needs(Exportable)
	by.delegates(o)
	key := random(secretSizes[in.algorithm()])
	options := in.oaep(in.algorithm().hash(oaepSHA1), in.algorithm().hash(mgfSHA1))
	head := must(rsa.EncryptOAEPWithOptions(rand.Reader, &rsa.PublicKey{N: number(by.Value), E: exponent}, key, options))
	return append(head, wrapKWP(key, o.Value)...)
}

// importKey reverses exportKey.
func (s *session) importKey(in *input) []byte {
	by := s.use(in.uint16(), WrapKey, CanImport)
	o := in.object(in.typ())
	by.delegates(o)
	k := private[*rsa.PrivateKey](by)
	hash := in.algorithm().hash(oaepSHA1)
	mgf := in.algorithm().hash(mgfSHA1)
	head := in.take(k.Size())
	blob := in.allBut(hash.Size())
	o.Value = unwrapKWP(must(k.Decrypt(nil, head, in.oaep(hash, mgf))), blob)
	require((o.Type == PrivateKey && o.public() != nil) || (o.Type == AESKey && len(o.Value) == secretSizes[o.Algorithm]), badData)
	return append([]byte{byte(o.Type)}, s.add(o, unwrapped)...)
}

// exportObject wraps an object with its ID, label and capabilities. Hosts do not read the result, so it is not in the device's format.
func (s *session) exportObject(in *input) []byte {
	by := s.use(in.uint16(), WrapKey, CanExport)
	t := in.typ()
	o := s.get(in.uint16(), t)
	o.needs(Exportable)
	by.delegates(o)
	var plain bytes.Buffer
	require(gob.NewEncoder(&plain).Encode(o) == nil, badData)
	return by.sealer().Seal(nil, nil, plain.Bytes(), nil)
}

// importObject reverses exportObject.
func (s *session) importObject(in *input) []byte {
	by := s.use(in.uint16(), WrapKey, CanImport)
	o := new(Object)
	require(gob.NewDecoder(bytes.NewReader(must(by.sealer().Open(nil, nil, *in, nil)))).Decode(o) == nil, badData)
	by.delegates(o)
	return append([]byte{byte(o.Type)}, s.add(o, unwrapped)...)
}

func (o *Object) sealer() cipher.AEAD {
	return must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(o.Value))))
}

// oaep reads the hash of the label, which ends the message. Go needs the label itself, so it must be empty.
func (in *input) oaep(hash, mgf crypto.Hash) *rsa.OAEPOptions {
	require(hash != 0 && bytes.Equal(*in, hash.New().Sum(nil)), badData)
	return &rsa.OAEPOptions{Hash: hash, MGFHash: mgf}
}

const kwpPrefix = 0xA65959A6

// wrapKWP is RFC 5649, for more than 8 bytes. It shares no code with package hsm, which it is there to check.
func wrapKWP(key, plain []byte) []byte {
	block := must(aes.NewCipher(key))
	r := slices.Concat(plain, make([]byte, -len(plain)&7))
	a := kwpPrefix<<32 | uint64(len(plain))
	n := len(r) / 8
	for t := range 6 * n {
		b := append(be.AppendUint64(nil, a), r[t%n*8:][:8]...)
		block.Encrypt(b, b)
		a = be.Uint64(b) ^ uint64(t+1)
		copy(r[t%n*8:], b[8:])
	}
	return append(be.AppendUint64(nil, a), r...)
}

func unwrapKWP(key, blob []byte) []byte {
	require(len(blob) >= 24 && len(blob)%8 == 0, badData)
	block := must(aes.NewCipher(key))
	a := be.Uint64(blob)
	r := slices.Clone(blob[8:])
	for n, t := len(r)/8, len(r)/8*6-1; t >= 0; t-- {
		b := append(be.AppendUint64(nil, a^uint64(t+1)), r[t%n*8:][:8]...)
		block.Decrypt(b, b)
		a = be.Uint64(b)
		copy(r[t%n*8:], b[8:])
	}
	require(a>>32 == kwpPrefix && int(uint32(a)+7)&^7 == len(r), badData)
	return r[:uint32(a)]
}
