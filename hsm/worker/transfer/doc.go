// Package transfer has the HSM worker's operations that move wrapped keys into and out of a token: copies between tokens, backups,
// key domains, and the files of other systems. A [Transfer] is an export or import in progress. It has a session, and lasts for
// several operations. Package worker explains the terms, and package tokens the locks.
//
// # Files
//
//	exports and imports  export, import, import_*, relay, copyable, parallel, temporary_late
//	schemes              derive, rsa_*, owner_key, peer
//	backups              backup_key
//	key domains          domain, domain_*
//	other systems        wrapped_*
package transfer
