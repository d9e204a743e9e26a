package nodetest

import (
	"sync"
	"testing"
)

// lastSignatures has, by the name of a test, the functions with which its nodes sign the end of their audit log.
var lastSignatures = struct {
	sync.Mutex
	of map[string][]func()
}{of: map[string][]func(){}}

// CloseAtEnd closes a node when the test ends. Before the first one closes, all nodes of the test call signLast, while they still
// have a majority. Otherwise the last node would wait five seconds for one.
func CloseAtEnd(t testing.TB, signLast, closeNode func()) {
	lastSignatures.Lock()
	defer lastSignatures.Unlock()
	lastSignatures.of[t.Name()] = append(lastSignatures.of[t.Name()], signLast)

	t.Cleanup(func() {
		for _, sign := range takeLastSignatures(t) {
			sign()
		}
		closeNode()
	})
}

func takeLastSignatures(t testing.TB) []func() {
	lastSignatures.Lock()
	defer lastSignatures.Unlock()
	all := lastSignatures.of[t.Name()]
	delete(lastSignatures.of, t.Name())
	return all
}
