package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/paths"
)

const (
	clientWarning  = 10 * 24 * time.Hour // before the end of a signing client
	clientInUse    = 7 * 24 * time.Hour  // since its last use
	renewalWarning = 20 * 24 * time.Hour // before the end of a certificate that an agent should have renewed
)

// signingProblems are programs that will get no more signatures soon. One that has changed over to another client is not told of.
func (v *Situation) signingProblems() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.State.SigningClients)) {
		c := v.State.SigningClients[name]
		left := c.Until.Sub(v.Now)
		if !c.Suspended && left > 0 && left < clientWarning && v.Now.Sub(c.Contact().Used) < clientInUse {
			list = append(list, Problem{clientExpires.of("", name), Warn, fmt.Sprintf("The signing client %s expires %s.", name, words.Relative(c.Until, v.Now)),
				"Afterwards, the program gets no signatures. Extend the client, or add another one for the program.", "/signing-clients", "Show signing clients"})
		}
		if end := c.Machine.Certificate.Until; c.Enrolled() && !c.Suspended && left > 0 && end.Before(c.Until) && end.Sub(v.Now) < renewalWarning {
			advice := fmt.Sprintf("It expires %s. Check that keyferry-client runs on %s and reaches a node.", words.Relative(end, v.Now), c.Machine.Name)
			if !v.Now.Before(end) {
				advice = "It has expired, so the program cannot use keys. Create a new enrollment code, or revoke the client."
			}
			list = append(list, Problem{clientNotRenewed.of("", name), Warn, fmt.Sprintf("The PKCS#11 client %s has not renewed its certificate.", name),
				advice, paths.SigningClient(name), "Show client"})
		}
	}
	return list
}
