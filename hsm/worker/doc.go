// Package worker is the child process that loads one PKCS#11 module and works with its tokens. The Keyferry daemon is its
// parent, and calls it through package hsm. Modules crash, hang, and leave key bytes in memory. That is why each has a process
// of its own, which cannot be traced or dumped and leaves no core file.
//
// Much of the code exists because real modules deviate from the standard, and because other programs use the same tokens at the
// same time. Each length is checked before a C call, a refused PIN is never tried again, and a session has one user at a time.
//
// # How an operation arrives
//
// [Main] reads requests from a socket, and answers them concurrently. worker.handle looks each up in the table operations
// (worker.go), which maps hsm.OpSign to worker.sign, and so on. Such a method gets its arguments as a struct of package hsm,
// where the operation is documented. Typically it opens a session (withSession), takes a lock, calls the module, and
// turns the module's return value into an hsm.Error (failure).
//
// There are three main locks, which are taken in this order:
//
//   - openToken.cacheLock guards the listing of one token.
//   - worker.lock is held for reading to find and read objects (withReadLock), and for writing to change anything
//     (withWriteLock). SoftHSM returns corrupt objects if one thread lists while another writes.
//   - worker.useLock is held for reading while applications sign or decrypt. withWriteLock waits for that too, but
//     withCreateLock does not, so signatures continue while a key is generated.
//
// # Central types
//
//   - worker is the state of the process. Its field lib is the module as a library (library.go), which wraps miekg/pkcs11 and
//     verifies each new object. Its field direct makes the calls that this binding cannot make (cryptoki*.go).
//   - openToken is a token that the user is logged in to. One session stays open, so that the login lasts.
//   - object is the attributes that were read from one object, and listing is the cache of all objects of a token.
//   - creation is a prepared call that creates an object, and intent is what that object must be.
//   - transfer is an export or import in progress. It has a session, and lasts for several operations.
//
// # Terms
//
//   - A code is a PIN. A node is one Keyferry daemon of a cluster.
//   - A profile (hsm.Profile) lists the known quirks of a module. Three are not evident from their names: Terse is Yubico's
//     module for the YubiHSM, Overlooks is SoftHSM, and Complete is a software module that has every function.
//   - The epoch counts the workers that the daemon has started for a module, and makes handles from an earlier one invalid. A
//     second worker has epoch 0: it runs briefly next to the main one, for example to test a PIN.
//   - The names of an object are its CKA_ID and CKA_LABEL. Its usages are CKA_SIGN, CKA_DECRYPT and the like. Its rules
//     (hsm.Rules) are those of CKA_PRIVATE, CKA_COPYABLE, CKA_MODIFIABLE and CKA_DESTROYABLE that are false.
//   - The companions of a private key are its public key object and its certificates.
//   - A key proves its identity by a signature that its public key verifies, or a secret key by its check value, the MAC of a
//     fixed text.
//   - Keys travel between tokens wrapped under a package key, a new AES key for each export. That is wrapped for the transport
//     key, a key pair on the receiving token. A scheme says how: by ECDH (hsm.Scheme), RSA-OAEP (hsm.SchemeRSA) or
//     CKM_RSA_AES_KEY_WRAP (hsm.SchemeWhole). A blob is a wrapped key.
//
// # Files
//
//	process and module       main, worker, library, cryptoki, constants, throttle, probe, proxy_*
//	tokens and sessions      tokens, free_slot, device_removed, session_*, parallel
//	listing objects          objects, listing, listing_*, listpublic, public, data
//	identifying keys         identify_*, prove
//	creating objects         create, create_*, keys, template
//	cleaning up              temporary, journal, journal_leftovers, sweep
//	changing keys            change, rename, adapt, freeze
//	using keys               signing, decrypt, cipher, datakeys, mldsa
//	copying keys             export, import, import_*, parallel_transfer, copyable, kwp, rsa_*, relay, owner_key
//	backups and key domains  backup_key, domain, domain_*
//	what tokens cannot hold  attribute_files, attribute_files_check, certificate_*
//	testing a token          selftest, selftest_*
//	particular devices       softhsm_*, touch, yubihsm, schsm, schsm_*, piv, nethsm, cloudkms
//
// ../DESIGN.md gives the reasons for the design as a whole.
package worker
