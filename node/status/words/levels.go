package words

import "github.com/keyferry/keyferry/cluster/model"

// Consent says whether the software token of a node gets keys from HSMs. It is empty for other tokens, and if that question has not come up.
func Consent(seats map[string]model.Seat, node string) string {
	seat := seats[node]
	if seat.Consent != "" && !seat.RefusesUnrated() {
		return "gets keys from HSMs without a level"
	}

	for _, other := range seats {
		if seat.RefusesUnrated() && other.HasUnrated() {
			return "gets no keys from HSMs"
		}
	}
	return ""
}
