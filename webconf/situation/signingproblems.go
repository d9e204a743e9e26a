package situation

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/webconf/words"
)

const (
	clientWarning = 10 * 24 * time.Hour // before the end of a signing client
	clientInUse   = 7 * 24 * time.Hour  // since its last signature
)

// signingProblems are programs that will get no more signatures soon. One that has changed over to another client is not told of.
func (v *Situation) signingProblems() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.State.SigningClients)) {
		c := v.State.SigningClients[name]
		left := c.Until.Sub(v.Now)
		if !c.Suspended && left > 0 && left < clientWarning && v.Now.Sub(c.Total().Last) < clientInUse {
			list = append(list, Problem{clientExpires.of("", name), Warn, fmt.Sprintf("The signing client %s expires %s.", name, words.Relative(c.Until, v.Now)),
				"Afterwards, the program gets no signatures. Extend the client, or add another one for the program.", "/signing-clients", "Show signing clients"})
		}
	}
	return list
}
