// Package explore tests Keyferry as a whole: it runs random histories of actions on real daemons, and checks the product's promises
// after each step. It knows only the programs, and imports none of their rules. See DESIGN.md.
//
// This package has the actions, and chooses, replays and shortens histories. Package world runs the daemons and checks the promises,
// and package p11child makes the PKCS#11 calls.
package explore
