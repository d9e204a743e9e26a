// This file has the order of the attempts of domain_attempts.go, and says which of them depend on each other.

package transfer

import (
	"slices"

	"github.com/keyferry/keyferry/hsm"
)

// An Attempt is one way to extract a key, with the key that it aims at. Its value is its place in the test for key domains.
type Attempt int

// A target is the protected key that an attempt needs. A module may protect generated keys, and fail to protect unwrapped ones.
type target int

const (
	noTarget target = iota // the attempt aims at the domain key, or makes its own keys
	generatedKey
	unwrappedKey
)

type plannedAttempt struct {
	name   string
	try    func(attemptKeys) error
	target target
}

// plan has each attempt, in order.
var plan = slices.Concat(
	planned(onProtectedKey, generatedKey),
	planned(onOtherKeys, noTarget),
	[]plannedAttempt{{try: attemptKeys.deriveFromProtectedKey, target: generatedKey}, {try: attemptKeys.deriveFromDomainKey}},
	planned(onProtectedKey, unwrappedKey),
	[]plannedAttempt{{try: attemptKeys.deriveFromProtectedKey, target: unwrappedKey}},
)

func planned(ways []way, aim target) (list []plannedAttempt) {
	for _, one := range ways {
		list = append(list, plannedAttempt{one.name, one.attempt, aim})
	}
	return list
}

// attempt returns an error if the user can go this way.
func (w way) attempt(t attemptKeys) error {
	if w.succeeds(t) {
		return &hsm.Error{Code: hsm.Unprotected, Detail: "a user can " + w.name}
	}
	return nil
}

// AllAttempts returns the attempts of the test for key domains, in order.
func AllAttempts() (all []Attempt) {
	for i := range plan {
		all = append(all, Attempt(i))
	}
	return all
}

// IndependentAttempts divides the attempts into groups that share no key, and so can run at the same time. Within a group, an attempt
// also shows what earlier ones have done to its keys.
func IndependentAttempts() [][]Attempt {
	groups := map[target][]Attempt{}
	for _, a := range AllAttempts() {
		group := plan[a].target

		// A module may mark the known key as trusted, and report a failure. Later attempts would then wrap a protected key under it.
		if plan[a].name == getTrustedKey {
			group = unwrappedKey
		}
		groups[group] = append(groups[group], a)
	}
	return [][]Attempt{groups[unwrappedKey], groups[noTarget], groups[generatedKey]}
}
