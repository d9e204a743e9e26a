package hsm

import "testing"

// A module that allows only one process says so in its probe and on its slots, and no second process compares its objects.
func TestOneProcess(t *testing.T) {
	p := Probe{profile: ProfileOf(Info{Manufacturer: "wolfpkcs11", Description: "Implementation using wolfCrypt"})}
	p.addCacheFinding(func(_, answer string, why ...string) {
		if answer != Fails || why[0] != oneProcessAdvice {
			t.Errorf("the probe says %s: %q", answer, why)
		}
	})

	var m Module
	source := &objectSource{documented: p.profile.cache}
	m.cache.source.Store(source)
	if got := m.Unnoticed(); got != oneProcessAdvice {
		t.Errorf("its slots say %q", got)
	}
	if (comparison{}).due(comparison{open: []string{"1"}}, source, m.caching(), true) {
		t.Error("a second process is started")
	}
}
