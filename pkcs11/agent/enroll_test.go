package agent

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestEnrollmentCanBeRepeated(t *testing.T) {
	f := newFake(t)
	o := Enrollment{Dir: t.TempDir() + "/new", Address: "gateway:8443"}
	f.down = true
	_, err := f.enroll(o)
	wantError(t, err, "gateway:8443 cannot be reached: connection refused")
	f.down = false
	f.loseReply = true
	_, err = f.enroll(o)
	wantError(t, err, "repeat the command")

	var first Enrolled
	o.dial = f.dial
	wantError(t, o.Run(t.Context(), code, func(e Enrolled) error { first = e; return errors.New("disk full") }), "disk full")
	result, err := f.enroll(o)
	must(t, err)
	if result.PIN != first.PIN || len(result.PIN) < 20 || len(result.PIN) > MaxPIN {
		t.Errorf("the PIN is %q, and was %q", result.PIN, first.PIN)
	}

	files, err := os.ReadDir(o.Dir)
	must(t, err)
	content, err := os.ReadFile(store(o.Dir).path(enrollmentFile))
	must(t, err)
	if info, _ := files[0].Info(); len(files) != 1 || info.Mode() != 0o600 || strings.Contains(string(content), result.PIN) {
		t.Errorf("the directory has %v, with the mode %v", files, info.Mode())
	}
	if e, _ := store(o.Dir).enrollment(); e.Addresses["a"] != o.Address {
		t.Errorf("addresses: %v", e.Addresses)
	}
}

func TestEnrollmentIsNotOverwritten(t *testing.T) {
	f := newFake(t)
	o := Enrollment{Dir: t.TempDir(), PIN: "a shared PIN"}
	owner := os.Getuid()
	if owner == 0 { // as with sudo, where the directory is that of the service
		owner = 65534
		must(t, os.Chown(o.Dir, owner, owner))
	}

	result, err := f.enroll(o)
	must(t, err)
	info, err := os.Stat(store(o.Dir).path(enrollmentFile))
	must(t, err)
	if got := info.Sys().(*syscall.Stat_t).Uid; result.PIN != "" || int(got) != owner {
		t.Errorf("the PIN %q is shown, and the file belongs to %d", result.PIN, got)
	}

	before, _ := store(o.Dir).enrollment()
	_, err = f.enroll(o)
	wantError(t, err, "already the client ejbca")

	o.Replace = true
	_, err = f.enroll(o)
	wantError(t, err, "the code was used")
	_, err = newFake(t).enroll(Enrollment{Dir: o.Dir})
	wantError(t, err, "already the client ejbca") // also with an attempt that is pending
	must(t, store(o.Dir).update(before))

	result, err = newFake(t).enroll(o)
	must(t, err)
	if result.Replaced != "ejbca" {
		t.Errorf("it has replaced %q", result.Replaced)
	}
	wantError(t, store(o.Dir).update(before), "enrolled again")

	wantError(t, Enrollment{Dir: o.Dir, PIN: strings.Repeat("x", 32)}.Check(), "8 to 31")
	wantError(t, Enrollment{Dir: o.Dir, Address: "hsm1"}.Check(), "not an address")
}
