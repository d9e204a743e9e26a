// Package certcmd has the verbs of "keys" for certificates and revocation lists, such as "keys certify" and "keys crl".
// Files are named after those verbs.
package certcmd
