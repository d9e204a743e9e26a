// This file repeats calls that a device has refused because they came too fast. Some devices limit the rate of calls, and refuse
// the excess with the same errors as real failures (hsm.Profile.Throttles). So a call is repeated only where that cannot do harm.
// Logins, signatures and calls that create keys are never repeated here.

package p11

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/miekg/pkcs11"
)

const (
	throttleFirstPause = 50 * time.Millisecond
	throttleMostPause  = 400 * time.Millisecond
	// throttlePatience is the sum of the pauses after which a failure counts as real. Rates are counted by the second.
	throttlePatience = 4 * time.Second
	// throttleRest is how long a function is not repeated after a real failure, so that an outage does not delay each call by
	// throttlePatience.
	throttleRest = 10 * time.Second
)

// throttles has one throttle for each PKCS#11 function that is repeated. on is false for devices without a rate limit. The locks
// of the throttles nest in the order of the fields.
type throttles struct {
	on                                    bool
	create, destroy, change, search, read throttle
}

// A throttle repeats the calls of one function.
type throttle struct {
	turn   sync.Mutex // refused calls wait in line, or one of them could lose to the others each time
	gaveUp time.Time  // guarded by turn
}

// mayBeThrottled reports whether an error is one by which the module refuses calls that come too fast.
func (t *throttles) mayBeThrottled(err error) bool {
	return t.on && Returned(err, pkcs11.CKR_FUNCTION_FAILED, pkcs11.CKR_DEVICE_ERROR)
}

// call runs f, and repeats it while it may have been throttled. f must be idempotent.
func (t *throttles) call(function *throttle, f func() error) error {
	return t.repeat(function, f(), f)
}

// repeat takes the error of a first call. While the latest error may be due to throttling, it pauses and calls again. It returns
// the latest error.
func (t *throttles) repeat(function *throttle, err error, again func() error) error {
	if !t.mayBeThrottled(err) {
		return err
	}
	function.turn.Lock()
	defer function.turn.Unlock()
	if time.Since(function.gaveUp) < throttleRest {
		return err
	}

	backoff := retry.Backoff{First: throttleFirstPause, Most: throttleMostPause}
	for end := time.Now().Add(throttlePatience); time.Now().Before(end); {
		pause := backoff.Next()
		time.Sleep(pause/2 + rand.N(pause/2)) // with jitter, because other nodes wait for the same device
		err = again()
		if !t.mayBeThrottled(err) {
			return err
		}
	}
	function.gaveUp = time.Now()
	return err
}

// FindObjectsInit calls C_FindObjectsInit, and repeats it if it is throttled.
func (l *Library) FindObjectsInit(s pkcs11.SessionHandle, template Attributes) error {
	t := &l.Direct.throttles
	return t.call(&t.search, func() error { return l.Ctx.FindObjectsInit(s, template) })
}

// GetAttributeValue reads attributes of any size, and repeats that if it is throttled.
func (l *Library) GetAttributeValue(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, a Attributes) (values Attributes, err error) {
	t := &l.Direct.throttles
	err = t.call(&t.read, func() (err error) {
		values, err = l.Ctx.GetAttributeValue(s, h, a)
		return err
	})
	return values, err
}

// setAttributes calls C_SetAttributeValue, and repeats it if it is throttled.
func (l *Library) setAttributes(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, a Attributes) error {
	t := &l.Direct.throttles
	return t.call(&t.change, func() error { return l.Ctx.SetAttributeValue(s, h, a) })
}

// destroyObject calls C_DestroyObject. A call that fails may still have destroyed the object, and another object may then get its
// handle. So it is repeated only while the handle shows the same class, ID and label.
func (l *Library) destroyObject(s pkcs11.SessionHandle, o CreatedObject) error {
	if InFile(o.Handle) {
		return l.Direct.files.destroy(o.Handle)
	}

	t := &l.Direct.throttles
	if t.on && o.Names == nil {
		o.Names, _ = l.NamesOf(s, o.Handle) // if this fails, the call is not repeated
	}

	err := l.Ctx.DestroyObject(s, o.Handle)
	if o.Names == nil {
		return err
	}

	return t.repeat(&t.destroy, err, func() error {
		there, err := l.Exists(s, o)
		if !there {
			return err
		}
		return l.Ctx.DestroyObject(s, o.Handle)
	})
}

// createObject calls C_CreateObject. A call that fails may still have created the object. So it is repeated only for a certificate,
// which can be compared, and only after a search has shown that the token lacks it.
func (l *Library) createObject(s pkcs11.SessionHandle, a Attributes) (pkcs11.ObjectHandle, error) {
	h, refused := l.Ctx.CreateObject(s, a)
	if NumberIn(a, pkcs11.CKA_CLASS) != pkcs11.CKO_CERTIFICATE {
		return h, refused
	}

	t := &l.Direct.throttles
	mayExist := false
	err := t.repeat(&t.create, refused, func() (err error) {
		mayExist = !l.lacksCertificate(s, a)
		if mayExist {
			return nil
		}
		h, err = l.Ctx.CreateObject(s, a)
		return err
	})

	if mayExist {
		return 0, refused
	}
	return h, err
}

// lacksCertificate reports whether the token certainly has no certificate with the ID and value of a template.
func (l *Library) lacksCertificate(s pkcs11.SessionHandle, a Attributes) bool {
	found, err := l.Search(s, Only(a, pkcs11.CKA_CLASS, pkcs11.CKA_ID))
	if err != nil {
		return false
	}
	for _, h := range found {
		got, err := l.Direct.Attributes(s, h, []uint{pkcs11.CKA_VALUE})
		value := got[pkcs11.CKA_VALUE]
		if err != nil || len(value) == 0 || bytes.Equal(value, ValueIn(a, pkcs11.CKA_VALUE)) {
			return false
		}
	}
	return true
}
