// This file notices that a device was unplugged. The YubiHSM's module shows an unplugged device as present and logged in. It would
// log in to the next device automatically, and give that the old serial number. So a token whose device was away stays closed,
// until the daemon opens it in a new worker.

package p11

import (
	"sync/atomic"

	"github.com/miekg/pkcs11"
)

// A Presence records whether the device of a token was away since the login.
type Presence struct{ Removed atomic.Bool }

// NoteIfRemoved returns err. If that is CKR_DEVICE_REMOVED, it marks the token as unusable in this worker.
func (p *Presence) NoteIfRemoved(err error) error {
	if Returned(err, pkcs11.CKR_DEVICE_REMOVED) {
		p.Removed.Store(true)
	}
	return err
}
