// Package surface has the tests that keep the public Go API from growing. Each exported name outside internal is a promise for all
// later releases.
package surface
