package rehearsal

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
)

// The token itself proves which objects a killed run has left, so any user on any machine can remove them:
//   - The ID of a test key, its public key and its certificate is the hash of their random label.
//   - Transport keys name a node that cannot exist.
//   - A domain key has a marker: a test key that is named after the domain, created before it and destroyed after it.
const (
	labelPrefix = "keyferry-probe-"
	nameSize    = 16
	nodeName    = "(probe)"
)

func named(spec hsm.KeySpec, name string) hsm.KeySpec {
	spec.Label = labelPrefix + name
	spec.ID = idOf(spec.Label)
	return spec
}

// idOf has the length of the IDs that a node chooses.
func idOf(label string) []byte {
	sum := sha256.Sum256([]byte(label))
	return sum[:8]
}

// owns reports whether a rehearsal has created an object. value is its public key or certificate, for tokens that lose names.
func (r *rehearsal) owns(id []byte, label string, value []byte) bool {
	return (strings.HasPrefix(label, labelPrefix) && bytes.Equal(id, idOf(label))) ||
		(strings.TrimSuffix(label, "/rsa") == identity.TransportID+"/"+nodeName && string(id) == label) ||
		r.created[string(value)]
}

// marks reports whether marker proves that k is the domain key of a rehearsal.
func marks(marker, k hsm.Key) bool {
	name, is := strings.CutPrefix(marker.Label, labelPrefix)
	return is && len(name) == nameSize && bytes.Equal(marker.ID, idOf(marker.Label)) && strings.HasPrefix(string(k.ID), hsm.DomainKey+"/"+name)
}

// contents divides the objects of a token.
type contents struct {
	own     []hsm.Ref // those that can be destroyed now; others may follow
	foreign []hsm.Key
	others  int // all objects that are not a rehearsal's
}

func (r *rehearsal) list(ctx context.Context, s *side) (c contents, err error) {
	o, err := s.Objects(ctx, 0, true)
	if err != nil {
		return c, err
	}

	public, err := s.Public(ctx)
	if err != nil {
		return c, err
	}

	for _, k := range o.Keys {
		if k.Unverified.Code != 0 {
			k.Public = nil
		}
		switch own := r.owns(k.ID, k.Label, k.Public); {
		case own && slices.ContainsFunc(o.Keys, func(domain hsm.Key) bool { return marks(k, domain) }): // a marker stays until its domain key is gone
		case own, k.Label == hsm.DomainKey && slices.ContainsFunc(o.Keys, func(marker hsm.Key) bool { return marks(marker, k) }):
			c.own = append(c.own, k.Ref)
		default:
			c.foreign = append(c.foreign, k)
		}
	}

	c.others = len(c.foreign) + len(o.Data) + o.Loose + o.Unsupported
	for _, cert := range o.Certificates {
		if r.owns(cert.ID, cert.Label, cert.DER) {
			c.own = append(c.own, cert.Ref)
		} else {
			c.others++
		}
	}

	for _, p := range public.Keys {
		if !r.owns(p.ID, p.Label, p.DER) {
			c.others++
		} else if !slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return bytes.Equal(k.Public, p.DER) }) { // some devices have one object for both
			c.own = append(c.own, p.Ref)
		}
	}
	return c, nil
}

// ofApplication tells the keys that a token is used for from those that manage the device, such as wrap and attestation keys.
func ofApplication(k hsm.Key) bool {
	if k.Class == hsm.SecretKey && k.Usage&(hsm.UseWrap|hsm.UseUnwrap) != 0 {
		return false
	}
	return k.Usage&^hsm.UseUnwrap != 0
}

// admit refuses a token that is in use, and removes what a killed run has left.
func (r *rehearsal) admit(ctx context.Context, s *side) (err error) {
	r.private = append(r.private, s.Module().Path(), "token "+s.Serial)
	s.before, err = r.list(ctx, s)
	profile := s.Profile()
	if err != nil || (profile.NoOwnKeys && profile.Family == "") { // nothing is created there
		return err
	}

	used := 0
	for _, k := range s.before.foreign {
		r.private = append(r.private, strconv.Quote(hsm.Shown(k.Label)), fmt.Sprintf("(ID %x)", k.ID))
		switch {
		case k.Label == hsm.Temporary: // the self-test reports those
		case identity.IsOwn(k.ID):
			return fmt.Errorf("%s is not empty, so nothing was tested: it has keys of a Keyferry node, which could copy the test keys. "+
				`Run "keyferry slots test" on that node`, s.name)
		case ofApplication(k):
			used++
		}
	}

	switch {
	case used == 0 || r.NotEmpty:
	case profile.NoOwnKeys: // no program sees the test key of its wrapping key
		s.inUse = skip{s.name + " has " + text.Plural(used, "key"), "Use an empty token, or add --not-empty. The test does not change existing keys"}
	default:
		return fmt.Errorf("%s is not empty, so nothing was tested: it has %s. Use an empty token, or add --not-empty: "+
			"the test does not change existing keys, but applications can see its own while it runs", s.name, text.Plural(used, "key"))
	}

	if len(s.before.own) > 0 {
		s.before, err = r.removeOwn(ctx, s)
		r.record("Remove what an earlier test has left on "+s.name, "", err)
		if err != nil {
			s.unfit = skip{why: "more test objects would stay on " + s.name}
		}
	}
	return nil
}

// removeOwn destroys the objects of all rehearsals, and returns what is left.
func (r *rehearsal) removeOwn(ctx context.Context, s *side) (c contents, err error) {
	const passes = 6 // for a domain key, its marker, the public key of that, a last look, and a module that restarts
	for range passes {
		if c, err = r.list(ctx, s); err == nil && len(c.own) == 0 {
			return c, nil
		}
		for _, ref := range c.own {
			err = cmp.Or(err, s.Destroy(ctx, ref))
		}
	}
	return c, s.failed(destroying, cmp.Or(err, errors.New("the module reports objects as destroyed, and still has them")))
}

// cleanUp leaves the tokens as they were, or says that they are not.
func (r *rehearsal) cleanUp(ctx context.Context, sides []*side) (failed error) {
	counting := activity{"counting objects", "They were left alone, because another program may have created them. Look at them with the HSM's tools"}
	for _, s := range sides {
		after, err := r.removeOwn(ctx, s)
		if more := after.others - s.before.others; err == nil && more > 0 {
			err = s.failed(counting, fmt.Errorf("it has %s more than before", text.Plural(more, "object")))
		}
		failed = cmp.Or(failed, err)
	}
	if r.soft != nil {
		failed = cmp.Or(failed, r.soft.close())
	}
	return failed
}
