// Package slotpages has the pages of slots, with their authentication codes, custodians, smart cards and key domains.
package slotpages
