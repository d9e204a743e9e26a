package world

// Both custodians are needed. One has a passphrase, and the other a card.
const (
	WithPhrase = "finn"
	WithCard   = "gina"
	Passphrase = "amber kettle 93 orchard walnut"
)

var Custodians = []string{WithPhrase, WithCard}

// Staff are the accounts that come and go. The officers stay.
const Staff = "carl"

// Team are the own officers of both slots. They approve under a slot's policies.
var Team = []string{"dora", "emil"}
