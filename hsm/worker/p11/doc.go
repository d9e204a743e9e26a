// Package p11 is the HSM worker's binding to a PKCS#11 module. It makes up for modules that deviate from the standard: a new object
// is as its template says or is removed, and no temporary object stays on a token. It takes none of the locks of package tokens;
// a function says so if its caller must hold one. Package worker explains the terms.
//
// # Central types
//
//   - [Library] is the module. It wraps miekg/pkcs11, and verifies each new object.
//   - [Cryptoki] makes the calls that miekg/pkcs11 cannot make.
//   - [Creation] is a prepared call that creates an object, and [Intent] is what that object must be.
//   - [Object] is the attributes that were read from one object.
//
// # Files
//
//	the module               library, session_logins, throttle, errors, constants, device_removed
//	calls in C               cryptoki, cryptoki_*, attributes_absent, count, fatal, linker, proxy_pointers, refusals
//	objects                  objects, pairing, public, mldsa
//	creating objects         create, create_*, template
//	cleaning up              temporary, journal, journal_entries
//	what tokens cannot hold  certificate_*
//	SmartCard-HSM            schsm, schsm_*
package p11
