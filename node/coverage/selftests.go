package coverage

import (
	"cmp"
	"fmt"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/selftests"
)

// heedSelfTests ends the attempts to copy a key once they have failed as a self-test predicts. If only some senders have failed the test,
// the others continue. A test that passes lets the key go again.
func (w *wayfinder) heedSelfTests(way Way, kind string) Way {
	if way.Certs || way.Tries < max(failureThreshold, len(way.Senders)) {
		return way
	}

	doubt := selftests.Doubt(w.slot, kind, way.Senders, way.Node)
	if doubt == "" {
		way.Senders = selftests.Senders(w.slot, kind, way.Senders)
		return way
	}

	way.State = WayBlocked
	way.Reason = fmt.Sprintf(`%s, and %s did not bring the key (%s). It is sent again when "keyferry slots test" passes there`,
		doubt, acts.Plural(way.Tries, "package"), cmp.Or(way.Failure, "no reason is known"))
	return way
}

// packageAdvice asks for a package with a key, and says if a self-test expects that to fail.
func (c *comparison) packageAdvice(k *KeyCoverage, node string) string {
	advice := "create a package for " + node
	if doubt := selftests.Doubt(c.slot, k.Key.Type, k.Holders, node); doubt != "" {
		return advice + ". That may fail, because " + doubt
	}
	return advice
}
