package outbound

import "github.com/keyferry/keyferry/cluster/model"

// DestinationOf returns the destination that the cluster would record for some settings, without its secrets and its SSH key.
func DestinationOf(name string, q DestinationSettings) (model.Destination, error) {
	d, _, err := q.destination(name, model.Destination{})
	return d, err
}

// RecipientOf returns the recipient that the cluster would record for some settings, without its secrets.
func RecipientOf(name string, q RecipientSettings) (model.Recipient, error) {
	r, _, err := q.recipient(name, model.Recipient{})
	return r, err
}
