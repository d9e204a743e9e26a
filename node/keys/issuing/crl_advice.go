package issuing

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/presets"
)

// Scripts rely on DefaultCRLDays, so the settings that suit a CA are only proposed: forms begin with them, and commands name them.

// hasSigned reports whether Keyferry has signed the current list. Its settings are then established.
func hasSigned(l model.CRL) bool { return len(l.Current.DER) > 0 && !l.Current.Imported }

// crlAdvice returns a warning if a new list has the default validity although a shorter one suits its CA, and otherwise "".
func crlAdvice(s *state.State, l model.CRL) string {
	if !l.Settings.On || l.Settings.Days != DefaultCRLDays || hasSigned(l) {
		return ""
	}

	p := presets.ProposeCRL(s, l)
	if p.Days >= l.Settings.Days {
		return ""
	}
	return fmt.Sprintf("The CRLs of this key are valid for %s. %s Keyferry proposes %d days with automatic renewal: change the settings of the CRL, "+
		`or run "keyferry keys crl enable" with --days %[3]d --automatic.`, acts.Plural(l.Settings.Days, "day"), p.Reason, p.Days)
}

// describeValidity says how long a list that is signed now is valid, and who signs the one after it.
func describeValidity(settings model.CRLSettings, next time.Time) string {
	who := "A person has to sign the next one before then."
	if settings.Automatic {
		who = "The nodes renew it before then, while the slot is active."
	}
	return fmt.Sprintf("It is valid for %s, so its next update is on %s. %s", acts.Plural(settings.Days, "day"), day(next), who)
}
