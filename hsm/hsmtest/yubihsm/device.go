// Package yubihsm emulates a YubiHSM 2 behind its connector, so that tests can run Yubico's own PKCS#11 module.
//
// It has sessions, capabilities, domains, the limit of 256 objects, RSA, NIST curves, Ed25519, AES, HMAC, and the wrapping of keys
// by RSA and of objects by AES. It lacks the audit log, the limit on bytes and the device's timing. It protects nothing.
package yubihsm

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
)

// A Device is the HTTP handler of a connector with one YubiHSM 2. It runs one command at a time.
type Device struct {
	serial    uint32
	minor     byte // of the firmware
	hook      atomic.Pointer[func(Command)]
	unplugged atomic.Bool

	mu       sync.Mutex
	objects  []*Object
	writes   map[name]byte // how often an object was stored under each type and ID
	sessions [16]*session
	last     Command // what the current message has done inside a session
}

// New returns a device with firmware 2.minor as it leaves the factory: authentication key 1 has the password "password".
func New(serial uint32, minor byte) *Device {
	d := &Device{serial: serial, minor: minor, writes: map[name]byte{}}
	d.store(new(Login(1, "password", All, All)))
	return d
}

// After sets a function that is called after each successful command of a session, before the host gets the answer. It may call the
// methods of the device. Nil removes it.
func (d *Device) After(f func(Command)) { d.hook.Store(&f) }

// DropSessions ends all sessions, as a reboot or 30 idle seconds do.
func (d *Device) DropSessions() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.sessions[:])
}

// Unplug takes the device from its connector, which keeps running. The answer to a command in progress is lost.
func (d *Device) Unplug() {
	d.unplugged.Store(true)
	d.DropSessions()
}

// Plug reverses Unplug.
func (d *Device) Plug() { d.unplugged.Store(false) }

// Objects returns all objects, oldest first.
func (d *Device) Objects() (list []Object) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, o := range d.objects {
		list = append(list, *o)
	}
	return list
}

// Put stores an object, as the owner does with Yubico's tools. The device chooses an ID if it has none.
func (d *Device) Put(o Object) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if code := try(func() { d.store(&o) }); code != 0 {
		return fmt.Errorf("the device refuses %v with error %d", o, code)
	}
	return nil
}

// Delete removes the objects with a label.
func (d *Device) Delete(label string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.objects = slices.DeleteFunc(d.objects, func(o *Object) bool { return o.Label == label })
}

func (d *Device) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/connector/status" {
		status := "OK"
		if d.unplugged.Load() {
			status = "NO_DEVICE"
		}
		fmt.Fprintf(w, "status=%s\nserial=*\nversion=3.0.5\npid=1\naddress=127.0.0.1\nport=12345\n", status)
		return
	}

	var reply []byte
	if message, err := io.ReadAll(io.LimitReader(r.Body, 4096)); err == nil && !d.unplugged.Load() {
		var done Command
		reply, done = d.exchange(message)
		if f := d.hook.Load(); done != 0 && f != nil && *f != nil {
			(*f)(done)
		}
	}

	if reply == nil || d.unplugged.Load() {
		http.Error(w, "no device", http.StatusInternalServerError)
		return
	}
	w.Write(reply)
}

func (d *Device) exchange(message []byte) (reply []byte, done Command) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last = 0
	reply = answer(message, d.run)
	return reply, d.last
}

// run runs the commands that are not encrypted.
func (d *Device) run(c Command, in *input) []byte {
	switch c {
	case echo:
		return *in
	case deviceInfo:
		if len(*in) > 0 { // the second page has the part number
			return []byte("emulated")
		}
		const logSize, logUsed = 62, 0
		info := append(be.AppendUint32([]byte{2, d.minor, 0}, d.serial), logSize, logUsed)
		for a := Algorithm(1); a <= aesKWP; a++ {
			if d.has(a) {
				info = append(info, byte(a))
			}
		}
		return info
	case createSession:
		return d.createSession(in)
	case authenticate, sessionMessage:
		return d.receive(c, in)
	}

	panic(badCommand)
}

// has reports whether the firmware has an algorithm. AES keys need version 2.3, and AES-KWP needs 2.4.
func (d *Device) has(a Algorithm) bool {
	return a < aes128 || (a < aesKWP && d.minor >= 3) || d.minor >= 4
}
