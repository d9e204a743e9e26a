package authn

import (
	"time"

	"github.com/keyferry/keyferry/node/people"
)

// Limits of the package, each with its reason.
const (
	// DefaultSessionIdle ends an unused session on a node that is in no cluster. A cluster has a setting for it.
	DefaultSessionIdle = 15 * time.Minute

	// SessionLifetime ends every session after a working day.
	SessionLifetime = 8 * time.Hour

	// FreshLogin is how long after a login its session may create API tokens: enough to fill in the form, and
	// too short for a screen that was left open.
	FreshLogin = 5 * time.Minute

	// maxSessions bounds memory: more than 200 accounts with several browsers each. Sessions are created
	// only after a correct password, so strangers cannot fill the store.
	maxSessions = 1000

	// pendingTime is how long a login may take from its first step to its last.
	pendingTime = people.LoginTime

	// maxCeremonies bounds the passkey challenges that wait for an answer. Anybody can ask for one; each
	// takes about 1 kB.
	maxCeremonies = 10_000

	// TryInterval and TryBurst bound guesses from one address, whatever account they are for: a person who
	// mistypes ten times in a row then gets one try in six seconds.
	TryInterval = 6 * time.Second
	TryBurst    = 10

	// maxAddresses bounds the table of a Throttle. When it is full of recent addresses, all further ones
	// share one allowance.
	maxAddresses = 10_000
)
