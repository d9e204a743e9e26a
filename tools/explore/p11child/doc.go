// Package p11child makes the explorer's PKCS#11 calls, on SoftHSM or on Keyferry's module. It runs in a child process, which reads
// each [Call] and writes its [Answer] as JSON. [ServeCalls] makes the test program that child.
package p11child
