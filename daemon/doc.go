// Package daemon runs a node as a service: it is "keyferry serve" without the command line.
//
// [Run] starts the parts in the order in which they depend on each other, and stops them in reverse:
//
//  1. the node, with its store, its modules and its part in the cluster;
//  2. the API on the Unix socket, and the metrics;
//  3. WebConf, once the node is unsealed and has a certificate.
//
// The ports of WebConf and the metrics are checked first. A node restarts its applications when it starts, and must not do so
// each time systemd retries a daemon that cannot listen.
//
// A reload, by SIGHUP or through the API, applies all reloadable settings or none: it prepares every part before it commits any.
// Settings that need a restart are reported and keep their values.
//
// Tests that need the whole program, such as TestReload, are in cmd/keyferry.
package daemon
