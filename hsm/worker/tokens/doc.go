// Package tokens holds the state of the HSM worker: its module, the tokens that are logged in, their sessions, and the listing of
// their objects. It owns the locks, which the operations of the packages above it take through a [Worker]. Package worker explains
// the terms.
//
// # Locks
//
// There are three main locks, which are taken in this order:
//
//   - OpenToken.CacheLock guards the listing of one token.
//   - Worker.Lock is held for reading to find and read objects (WithReadLock), and for writing to change anything
//     (WithWriteLock). SoftHSM returns corrupt objects if one thread lists while another writes.
//   - Worker.UseLock is held for reading while applications sign or decrypt. WithWriteLock waits for that too, but
//     WithCreateLock does not, so signatures continue while a key is generated.
//
// # Central types
//
//   - [Worker] is the state of the process. Its fields Lib and Direct call the module.
//   - [OpenToken] is a token that the user is logged in to. One session stays open, so that the login lasts.
//   - [Listing] is the cache of all objects of a token.
//
// # Files
//
//	process and module       worker, running_*, proxy_*
//	tokens and sessions      tokens, login, free_slot, mechanisms, session_*, parallel
//	listing objects          read, listing, listing_*, listpublic, poll, poll_sample, change_keys
//	identifying keys         identify_*, prove
//	steps of operations      generate, sign, kwp
//	cleaning up              leftovers
//	what tokens cannot hold  attribute_files
//	particular devices       family, yubihsm, schsm, softhsm_*, touch, cloudkms_algorithms
package tokens
