// Package keymgmt has the HSM worker's operations that create, change and remove the keys, certificates and data objects of one
// token. Package worker explains the terms, and package tokens the locks.
//
// # Files
//
//	creating objects    keys, domain, store, data
//	changing keys       change, rename, adapt, freeze, set_attributes
//	cleaning up         sweep
//	particular devices  piv, nethsm, cloudkms
package keymgmt
