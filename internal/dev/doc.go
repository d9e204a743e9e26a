// Package dev is the area for code that is never shipped: helpers and emulators for tests, and the builder of the Debian packages.
// Only tests and benchmarks import it.
package dev
