// Package pagetest builds situations from literals, so that tests of pages need neither a node nor an HSM.
package pagetest
