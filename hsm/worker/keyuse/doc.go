// Package keyuse has the HSM worker's operations that use keys: signatures, decryption, ciphers and MACs, key agreement, and data
// keys. Package worker explains the terms, and package tokens the locks.
package keyuse
