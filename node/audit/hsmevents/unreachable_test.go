package hsmevents

import (
	"context"
	"errors"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// An unreachableModule shows no token, and a new process of it does not start.
type unreachableModule struct {
	fakeModule
	err error // of Info
}

func (m *unreachableModule) Info(context.Context) (hsm.Info, error) { return hsm.Info{}, m.err }

func (m *unreachableModule) Fresh(context.Context) (hsm.Info, error) {
	return hsm.Info{}, &hsm.Error{Code: hsm.ModuleNotLoaded}
}

func TestUnreachableDeviceIsGone(t *testing.T) {
	use := func(err error) *rig {
		r := newRig(t)
		r.w.modules = func() []Module { return []Module{&unreachableModule{err: err}} }
		return r
	}
	use(nil).wants("token-gone!")
	use(errors.New("CKR_DEVICE_ERROR")).wants("token-gone!")
	use(&hsm.Error{Code: hsm.Down}).wants()
}

func TestClosedSessionsAreNoEvent(t *testing.T) {
	r := newRig(t)
	r.token.Absent = true
	r.pass(4 * tick)
	r.token.Absent = false
	r.wants()

	r.token.Absent = true
	r.wants("token-gone!")
}
