package hsm

import (
	"cmp"
	"fmt"
	"strings"
)

// Free returns a slot in which a token can be created. If there is none, the error names the slots that count as in use
// although the module does not report them as initialized.
func (i Info) Free() (TokenInfo, error) {
	var doubtful []string
	for _, t := range i.Tokens {
		if !t.Initialized {
			return t, nil
		}
		if t.Evidence != "" {
			name := fmt.Sprintf("slot %d", t.SlotID)
			if t.Number+t.Label != "" {
				name += fmt.Sprintf(" (serial %q)", cmp.Or(t.Number, Address("", t.Label)))
			}
			doubtful = append(doubtful, fmt.Sprintf("%s counts as in use, because %s", name, t.Evidence))
		}
	}
	err := &Error{Code: NoFreeSlot}
	if len(doubtful) > 0 {
		err.Detail = strings.Join(doubtful, "; ") + ". The module does not say that it is initialized, and to initialize it again would destroy its contents. " +
			"Use it as it is (\"HSMs\", or \"keyferry slots create\" with --serial), or initialize it with the HSM's own tool first"
	}
	return TokenInfo{}, err
}
