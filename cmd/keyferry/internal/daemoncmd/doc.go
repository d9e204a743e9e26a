// Package daemoncmd has the commands that set up, run and repair the daemon of a node: "configure", "serve", "reload",
// "setup-code", "repair", "support-bundle" and "demo". Files are named after them.
package daemoncmd
