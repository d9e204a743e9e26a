package keyfile

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/rc4"
	"slices"
)

// A suite is a cipher with a mode and a key size.
type suite struct {
	key, iv int // sizes
	// decrypt reports whether the padding or the tag is right. It returns the plaintext either way, if it can.
	decrypt func(key, iv, data []byte) ([]byte, bool)
}

var (
	aes128  = cbc(16, aes.BlockSize, aes.NewCipher)
	aes192  = cbc(24, aes.BlockSize, aes.NewCipher)
	aes256  = cbc(32, aes.BlockSize, aes.NewCipher)
	des1    = cbc(8, des.BlockSize, des.NewCipher)
	des3    = cbc(24, des.BlockSize, des.NewTripleDESCipher)
	des2Key = cbc(16, des.BlockSize, func(key []byte) (cipher.Block, error) { return des.NewTripleDESCipher(slices.Concat(key, key[:8])) })
)

func cbc(keySize, blockSize int, newBlock func(key []byte) (cipher.Block, error)) suite {
	return suite{keySize, blockSize, func(key, iv, data []byte) ([]byte, bool) {
		block, err := newBlock(key)
		if err != nil || len(data) == 0 || len(data)%blockSize != 0 {
			return nil, false
		}
		plain := make([]byte, len(data))
		cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
		last := plain[len(plain)-1:]
		if n := int(last[0]); n > 0 && n <= blockSize && bytes.HasSuffix(plain, bytes.Repeat(last, n)) {
			return plain[:len(plain)-n], true
		}
		return plain, false
	}}
}

func rc2CBC(keySize, bits int) suite {
	return cbc(keySize, rc2BlockSize, func(key []byte) (cipher.Block, error) { return newRC2(key, bits), nil })
}

func rc4Stream(keySize int) suite {
	return suite{keySize, 0, func(key, _, data []byte) ([]byte, bool) {
		stream, err := rc4.NewCipher(key)
		if err != nil {
			return nil, false
		}
		plain := make([]byte, len(data))
		stream.XORKeyStream(plain, data)
		return plain, true
	}}
}

// aesGCM takes the tag from the end of the data.
func aesGCM(keySize, tagSize int) suite {
	return suite{keySize, 12, func(key, nonce, data []byte) ([]byte, bool) {
		block, err := aes.NewCipher(key)
		if err != nil {
			return nil, false
		}
		gcm, err := cipher.NewGCMWithTagSize(block, tagSize)
		if err != nil {
			return nil, false
		}
		plain, err := gcm.Open(nil, nonce, data, nil)
		return plain, err == nil
	}}
}
