// This file notices that a device was unplugged. The YubiHSM's module shows an unplugged device as present and logged in. It would
// log in to the next device automatically, and give that the old serial number. So a token whose device was away stays closed,
// until the daemon opens it in a new worker.

package worker

import "github.com/miekg/pkcs11"

// noteIfRemoved returns err. If that is CKR_DEVICE_REMOVED, it marks the token as unusable in this worker.
func (t *openToken) noteIfRemoved(err error) error {
	if returned(err, pkcs11.CKR_DEVICE_REMOVED) {
		t.removed.Store(true)
	}
	return err
}

// checkConnected makes a search, and fails if the device is away. Objects that were read just before may then have seemed deleted
// or incomplete.
func (w *worker) checkConnected(s pkcs11.SessionHandle) error {
	if w.profile.Complete { // software in this process
		return nil
	}
	return w.withReadLock(func() error {
		if _, err := w.lib.search(s, attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE)}); isTransient(err) {
			return err
		}
		return nil
	})
}
