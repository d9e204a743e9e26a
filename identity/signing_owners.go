package identity

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
)

// OwnerLabel is the label of the tokens that are created for offline owner keys. Each cluster has its own.
const OwnerLabel = "keyferry-owner"

// An ownerToken is a device with an owner key.
type ownerToken struct {
	device *Device
	poc    *x509.Certificate
}

// heldOwners is what the HSM of an offline machine has.
type heldOwners struct {
	tokens []ownerToken // the newest first
	empty  *Device      // a token that can take a new owner
}

func readOwners(ctx context.Context, m *hsm.Module, labels []string) (heldOwners, error) {
	var have heldOwners
	for _, label := range labels {
		devices, err := Devices(ctx, m, label)
		if err != nil {
			return have, err
		}

		for _, d := range devices {
			h, err := d.read(ctx)
			switch {
			case err != nil:
				return have, fmt.Errorf("reading the token %s: %w", d.Serial, err)
			case h.pok != nil:
				have.tokens = append(have.tokens, ownerToken{d, h.poc})
			case h.poc == nil && h.pic == nil && label == labels[0]:
				have.empty = d
			}
		}
	}

	slices.SortStableFunc(have.tokens, func(a, b ownerToken) int { return b.poc.NotBefore.Compare(a.poc.NotBefore) })
	return have, nil
}

func (have heldOwners) find(matches func(poc *x509.Certificate) bool) *ownerToken {
	i := slices.IndexFunc(have.tokens, func(t ownerToken) bool { return matches(t.poc) })
	if i < 0 {
		return nil
	}
	return &have.tokens[i]
}

func (have heldOwners) withOrigin(origin string) *ownerToken {
	return have.find(func(poc *x509.Certificate) bool { return poc.Subject.SerialNumber == origin })
}

// forCluster returns the cluster's owner, or else the one that an earlier run has created to replace it, or nil.
func (have heldOwners) forCluster(current *x509.Certificate, replace bool) *ownerToken {
	if t := have.find(current.Equal); t != nil && !replace {
		return t
	}
	return have.withOrigin(originOf(current.Raw))
}

// forNewNodes returns the owner for requests that name none, or nil if one has to be created.
func (have heldOwners) forNewNodes(o Order, origin string) (*ownerToken, error) {
	if o.NewOwner {
		return have.withOrigin(origin), nil
	}
	if o.Cluster != "" {
		return have.find(func(poc *x509.Certificate) bool { return ownerName(poc) == o.Cluster }), nil
	}

	var names []string
	for _, t := range have.tokens {
		names = append(names, fmt.Sprintf("%q", ownerName(t.poc)))
	}
	slices.Sort(names)

	switch names = slices.Compact(names); len(names) {
	case 0:
		return nil, nil
	case 1:
		return &have.tokens[0], nil
	}
	return nil, fmt.Errorf("this HSM has the owner keys of several clusters: %s. Name one, or a new cluster, with --cluster", strings.Join(names, ", "))
}

// ownerName returns the name of the owner or cluster in an owner's certificate.
func ownerName(poc *x509.Certificate) string { return strings.Join(poc.Subject.Organization, " ") }
