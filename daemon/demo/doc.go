// Package demo runs a cluster of three nodes with SoftHSM2 on one machine: it is "keyferry demo" without the command line.
//
// The daemons are real processes. The demo sets them up through the API and the setup page, as an administrator does, and
// creates its root CA with pkcs11-tool, as an application does. All data is in one directory. Each step skips what is
// already there, so a second run continues the first.
//
// [Run] is the whole demo. [NewCluster] and the methods of [Cluster] are its steps, with which the upgrade test builds a cluster
// of older daemons. The calls in client.go must therefore work with daemons of 1.2.0, too.
//
// Tests that need the whole program, such as TestDemo, are in cmd/keyferry.
package demo
