// Package keys is the area for rules and formats of keys and certificates: how names follow a key, how a key is wrapped for a
// backup, X.509, key files and PKCS#11 URIs.
package keys
