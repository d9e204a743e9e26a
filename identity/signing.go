package identity

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

// An Order asks the HSM of an offline machine to answer files with requests.
type Order struct {
	Files    []Requests
	Cluster  string // chooses the owner for nodes without a cluster, and names a new one
	NewOwner bool   // even if the HSM has the cluster's owner key

	// Labels are those of the tokens that may have the owner key. A new owner gets a token with the first.
	Labels []string
}

// A Proposal is what a person sees before the owner signs.
type Proposal struct {
	Fingerprints []string    `json:"fingerprints"` // of each file; see Requests.Fingerprint
	Nodes        []Applicant `json:"nodes"`
	Cluster      string      `json:"cluster"`           // the name in the owner's certificate
	Owner        string      `json:"owner,omitempty"`   // the SHA-256 of that certificate; empty if the owner is yet to be created
	Token        string      `json:"token,omitempty"`   // the serial number of the owner's token; empty if that is yet to be created
	Running      bool        `json:"running,omitzero"`  // the requests are those of a running cluster
	Replaces     bool        `json:"replaces,omitzero"` // the answer replaces the owner of that cluster
	Founder      string      `json:"founder,omitempty"` // the node that can create a cluster with the answer
}

// A Signing is an Order whose owner has been chosen.
type Signing struct {
	Proposal

	module *hsm.Module
	label  string
	origin string  // of a new owner
	device *Device // nil if the token is yet to be created
}

// Prepare chooses the owner for an order. It needs no code, and changes nothing.
func Prepare(ctx context.Context, m *hsm.Module, o Order) (*Signing, error) {
	s := &Signing{module: m, label: o.Labels[0]}
	current, err := s.readFiles(o.Files)
	if err != nil {
		return nil, err
	}

	have, err := readOwners(ctx, m, o.Labels)
	if err != nil {
		return nil, err
	}

	var chosen *ownerToken
	if current != nil {
		s.Running = true
		s.origin = originOf(current.Raw)
		chosen = have.forCluster(current, o.NewOwner)
		s.Replaces = chosen == nil || !chosen.poc.Equal(current)
	} else {
		s.origin = originOf(s.Nodes[0].spki)
		if chosen, err = have.forNewNodes(o, s.origin); err != nil {
			return nil, err
		}
		if chosen == nil || chosen.poc.Subject.SerialNumber == s.origin {
			s.Founder = s.Nodes[0].Name
		}
	}

	if chosen == nil {
		return s, s.planOwner(o.Cluster, current, have.empty)
	}
	s.useDevice(chosen.device)
	s.Cluster = ownerName(chosen.poc)
	s.Owner = Fingerprint(chosen.poc)
	return s, nil
}

// readFiles notes the nodes of the files, and returns the owner that their cluster needs, or nil if none of them is in one.
func (s *Signing) readFiles(files []Requests) (current *x509.Certificate, err error) {
	seen := map[string]bool{}
	for _, q := range files {
		if poc := q.certifier(); poc != nil {
			if current != nil && !current.Equal(poc) {
				return nil, errors.New("the files are from clusters with different owners: sign them separately")
			}
			current = poc
		}

		fingerprint, err := q.Fingerprint()
		if err != nil {
			return nil, err
		}
		s.Fingerprints = append(s.Fingerprints, fingerprint)

		applicants, err := q.Applicants()
		if err != nil {
			return nil, err
		}
		for _, a := range applicants {
			if seen[a.Name] {
				return nil, fmt.Errorf("there are two requests for a node %q: give only one", a.Name)
			}
			seen[a.Name] = true
		}
		s.Nodes = append(s.Nodes, applicants...)
	}

	if len(s.Nodes) == 0 {
		return nil, errors.New("there is no request to sign")
	}
	return current, nil
}

// planOwner names a new owner, and takes an empty token for it if there is one.
func (s *Signing) planOwner(name string, replaced *x509.Certificate, empty *Device) error {
	s.Cluster = name
	switch {
	case name != "":
	case replaced != nil:
		s.Cluster = ownerName(replaced)
	default:
		return errors.New("the request is from a node without a cluster, and no owner key here is for it. To create one for a new cluster, " +
			"name that with --cluster. To add the node to a cluster, use the HSM that has its owner key")
	}

	if empty != nil {
		s.useDevice(empty)
	}
	return CheckName("the name of the cluster", s.Cluster)
}

func (s *Signing) useDevice(d *Device) {
	s.device = d
	s.Token = d.Serial
}

// Sign creates what is missing of the token and the owner, and certifies the nodes. code is that of the token, or the one that a new
// token gets. After an interruption, the same order continues with the same token and key.
func (s *Signing) Sign(ctx context.Context, code []byte, now time.Time) (a Answer, err error) {
	if s.device == nil {
		serial, err := InitToken(ctx, s.module, s.label, append([]byte(nil), code...))
		if errors.Is(err, hsm.NoFreeSlot) {
			return a, fmt.Errorf("the owner's token needs an empty slot (%w). Create a token with the HSM's own tool, and name it with --token", err)
		}
		if err != nil {
			return a, fmt.Errorf("creating the owner's token: %w", err)
		}
		s.useDevice(&Device{Serial: serial, token: s.module.Token(serial)})
	}

	if err := s.device.Login(ctx, code); err != nil {
		return a, err
	}
	defer func() { err = errors.Join(err, s.device.token.Logout(context.WithoutCancel(ctx))) }()

	if a.Owner, err = s.owner(ctx, now); err != nil {
		return Answer{}, err
	}
	s.Owner = Fingerprint(a.Owner)

	for _, node := range s.Nodes {
		pic, err := s.device.certify(ctx, node, now)
		if err != nil {
			return Answer{}, err
		}
		a.Nodes = append(a.Nodes, pic)
	}
	return a, nil
}

// owner returns the certificate of an owner that is ready to certify others.
func (s *Signing) owner(ctx context.Context, now time.Time) (*x509.Certificate, error) {
	d := s.device
	if s.Owner == "" {
		if _, err := d.makeOwner(ctx, s.Cluster, s.origin, now); err != nil {
			return nil, err
		}
	}

	h, err := d.read(ctx)
	if err != nil || !h.pokPending() {
		return h.poc, err
	}

	r, err := d.Ask(ctx, "")
	if err != nil {
		return nil, err
	}
	own, err := d.Certify(ctx, r, now)
	if err != nil {
		return nil, err
	}
	return h.poc, d.StoreIdentity(ctx, own, now)
}
