package hsmevents

import "testing"

func TestDeviceOfAnUnpluggedToken(t *testing.T) {
	r := newRig(t)
	r.module.token.Model = "HSM 7"
	r.module.token.Firmware = "7.8"
	r.wants()

	r.token.Expected = false
	r.module.token = nil
	r.restart()
	r.wants()

	devices, err := LastSeen(r.h.Store)
	if got := devices.Of("ca", "luna", "42"); err != nil || got != (Device{Model: "HSM 7", Firmware: "7.8"}) {
		t.Errorf("the device is %+v: %v", got, err)
	}
}
