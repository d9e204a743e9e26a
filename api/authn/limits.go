package authn

import (
	"time"

	"github.com/keyferry/keyferry/node/access/people"
)

const (
	// DefaultSessionIdle ends an unused session on a node that is in no cluster. A cluster has a setting for it.
	DefaultSessionIdle = 15 * time.Minute

	// SessionLifetime ends every session after a working day.
	SessionLifetime = 8 * time.Hour

	// FreshLogin limits how long after a login its session may create API tokens: enough for the form, too short for an unattended screen.
	FreshLogin = 5 * time.Minute

	// maxSessions bounds memory: more than 200 accounts with several browsers each. Sessions are created only after a correct password, so
	// unauthenticated clients cannot fill the store.
	maxSessions = 1000

	// pendingTimeout limits the time from the first step of a login to the last.
	pendingTimeout = people.LoginTime

	// maxCeremonies bounds the pending passkey challenges. Anyone can request one; each takes about 1 kB.
	maxCeremonies = 10_000

	// TryInterval and TryBurst bound guesses from one address, for all accounts together: after ten in a row, one in six seconds.
	TryInterval = 6 * time.Second
	TryBurst    = 10

	// maxAddresses bounds the table of a Throttle. When it is full of recent addresses, all further ones share one allowance.
	maxAddresses = 10_000
)
