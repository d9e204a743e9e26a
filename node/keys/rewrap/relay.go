// This file wraps package keys again, for another receiver or by another scheme. That happens in the admin token. A relay is a
// temporary key pair there: a token wraps for the relay by a scheme that it has, and the relay passes the package key on.

package rewrap

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/ckr"
)

// ErrNoRelay means that the admin token refuses to rewrap package keys.
var ErrNoRelay = errors.New("the node's admin token cannot pass its keys on by RSA-OAEP with SHA-256")

// An Opener has the private key of an address in the admin token: an open backup key, or a relay. UnwrapForRewrap unwraps a package key with
// it, and returns an export that can wrap that key again.
type Opener interface {
	UnwrapForRewrap(context.Context, hsm.Envelope) (*hsm.Export, error)
}

// Relay creates a relay for a scheme in the admin token. Close the result.
func Relay(ctx context.Context, admin func() (*hsm.Token, error), scheme string) (*hsm.Relay, error) {
	token, err := admin()
	if err != nil {
		return nil, err
	}
	r, err := token.Relay(ctx, scheme)
	return r, wrapRelayError(scheme, err)
}

// PackageKeys rewraps the package keys of bundles from one address to another. The keys under them stay wrapped as they are.
func PackageKeys(ctx context.Context, by Opener, from, to Address, bundles ...Bundle) ([]Bundle, error) {
	rewrapped := make([]Bundle, len(bundles))
	for i, b := range bundles {
		exp, err := by.UnwrapForRewrap(ctx, from.Envelope(b, hsm.Ref{}))
		if err != nil {
			return nil, wrapRelayError(SchemeOf(from.Transport), err)
		}
		rewrapped[i], err = to.Wrap(ctx, exp)
		exp.Close()
		if err != nil {
			return nil, wrapRelayError(SchemeOf(to.Transport), err)
		}
		rewrapped[i].Keys = b.Keys
	}

	return rewrapped, nil
}

// CheckRelay returns ErrNoRelay if the admin token refuses to rewrap package keys from the backup key to a transport key. It tries that
// with a package key that protects nothing. Other faults are left to the real attempt.
func CheckRelay(ctx context.Context, admin func() (*hsm.Token, error), transport []byte) error {
	if SchemeOf(transport) == hsm.Scheme {
		return nil
	}
	if err := tryRelay(ctx, admin, transport); errors.Is(err, ErrNoRelay) {
		return err
	}
	return nil
}

// tryRelay rewraps a new package key from ECDH to a transport key.
func tryRelay(ctx context.Context, admin func() (*hsm.Token, error), transport []byte) error {
	token, err := admin()
	if err != nil {
		return err
	}

	relay, err := token.Relay(ctx, hsm.Scheme)
	if err != nil {
		return err
	}
	defer relay.Close()

	exp, err := token.Export(ctx)
	if err != nil {
		return err
	}
	defer exp.Close()

	from := Address{Transport: relay.Public}
	b, err := from.Wrap(ctx, exp)
	if err == nil {
		_, err = PackageKeys(ctx, relay, from, from.Via(transport), b)
	}
	return err
}

// wrapRelayError adds ErrNoRelay to the error of an admin token that refuses RSA, as opposed to one that has failed.
func wrapRelayError(scheme string, err error) error {
	e, ok := errors.AsType[*hsm.Error](err)
	if !ok || scheme != hsm.SchemeRSA {
		return err
	}

	lacksHash := e.RV == ckr.ArgumentsBad || e.RV == ckr.MechanismParamInvalid
	if lacksHash || e.Code == hsm.Unsupported || e.Code == hsm.BadWrapped {
		return fmt.Errorf("%w (%w)", ErrNoRelay, err)
	}
	return err
}

// InSoftware reports whether the admin token is known to be software.
func InSoftware(admin func() (*hsm.Token, error)) bool {
	token, err := admin()
	return err == nil && token.Profile().Software
}

// Disclosure returns a remark for the audit entry of an operation in which the admin token gets the package keys for keys of a
// security level. It is empty unless that takes them from an HSM of level 2 or 3 to software.
func Disclosure(admin func() (*hsm.Token, error), level int) string {
	if level <= model.LevelSoftware || !InSoftware(admin) {
		return ""
	}
	return fmt.Sprintf("; AES keys that protect keys of security level %d pass through the admin token, which is software", level)
}
