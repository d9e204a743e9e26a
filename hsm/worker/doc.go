// Package worker is the child process that loads one PKCS#11 module and works with its tokens. The Keyferry daemon is its
// parent, and calls it through package hsm. Modules crash, hang, and leave key bytes in memory. That is why each has a process
// of its own, which cannot be traced or dumped and leaves no core file.
//
// Much of the code exists because real modules deviate from the standard, and because other programs use the same tokens at the
// same time. Each length is checked before a C call, a refused PIN is never tried again, and a session has one user at a time.
//
// # How an operation arrives
//
// [Main] reads requests from a socket, and answers them concurrently. handle looks each up in the table operations, which maps
// hsm.OpSign to keyuse.Sign, and so on. Such a function gets the tokens.Worker, and its arguments as a struct of package hsm, where
// the operation is documented. Typically it opens a session (WithSession), takes a lock, calls the module, and turns the module's
// return value into an hsm.Error (p11.Failure).
//
// # Packages
//
// Each imports only those below it. Their package comments list their files.
//
//	selftest  finds out what a module and its tokens can do
//	transfer  exports and imports keys; backup keys and key domains
//	keyuse    signs, decrypts and derives for applications
//	keymgmt   creates, changes and removes keys and certificates
//	tokens    the state of the process: logins, sessions, locks, and the listing of each token
//	p11       the binding: calls the module, and verifies each object that it creates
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
// ../DESIGN.md gives the reasons for the design as a whole.
package worker
