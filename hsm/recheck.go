package hsm

import "context"

// Recheck tries each scheme in both directions with session objects, so it stores nothing on the token. It is no substitute for
// SelfTest, but its result changes with the HSM's policy on wrapping and unwrapping.
//
// The result is empty for a module that stores session objects, or for which a step is fatal. Only an attempt shows that, so call
// Recheck first right after SelfTest, and not again if that result was empty.
func (t *Token) Recheck(ctx context.Context) ([]Ability, error) {
	r, err := runTest[SelfTestReply](ctx, t, shortTest, func(fatal FatalSteps) any { return TestArgs{t.Serial, fatal} })
	return r.Abilities, err
}
