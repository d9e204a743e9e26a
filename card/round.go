package card

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
)

// A Round collects shares from cards until they open a backup key.
type Round struct {
	Asked
	opening *hsm.Opening
	given   map[int]bool
}

// Collect asks the cards of a lock for their shares, for the purpose in r. Close the result.
func Collect(ctx context.Context, token *hsm.Token, lock hsm.Lock, r Request) (*Round, error) {
	o, err := token.OpenLock(ctx, lock)
	if err != nil {
		return nil, err
	}

	o.Rest()
	r.Do = Open
	r.Lock = &Lock{Public: lock.Public, Need: lock.Need, Shares: lock.Shares, Receiver: o.Receiver}
	a, err := Ask(r)
	if err != nil {
		o.Close()
		return nil, err
	}
	o.About = a.Digest()
	return &Round{a, o, map[int]bool{}}, nil
}

// Given reports whether the share with this number was received.
func (r *Round) Given(share int) bool { return r.given[share] }

// Missing returns the number of shares that are still needed.
func (r *Round) Missing() int { return max(0, r.Lock.Need-len(r.given)) }

// Take accepts the answer of a card. The last one that is needed opens the backup key.
func (r *Round) Take(ctx context.Context, text []byte) (*hsm.Opening, error) {
	a, err := ParseAnswer(text)
	if err != nil {
		return nil, err
	}
	if !a.Answers(r.Asked) {
		return nil, errors.New("this answer is for another request: let the card answer the request that is shown now")
	}

	share := a.Share
	if !slices.Contains(r.SharesOf(a.Point), share) {
		return nil, fmt.Errorf("the card %s does not open the keys in this backup", Check(a.Point))
	}
	if r.given[share] && r.Missing() > 0 {
		return nil, errors.New("this card has already been read: another one is needed")
	}
	if err := r.opening.Take(ctx, share, hsm.Given{Ephemeral: a.Ephemeral, Wrapped: a.Wrapped}); err != nil {
		return nil, explainRestart(err)
	}

	r.given[share] = true
	if r.Missing() > 0 {
		return nil, nil
	}
	return r.opening, explainRestart(r.opening.Open(ctx))
}

// explainRestart explains the error of an opening that a restart of the module has ended.
func explainRestart(err error) error {
	if c := hsm.CodeOf(err); c == hsm.Stale || c == hsm.Down {
		return fmt.Errorf("the HSM was restarted and has forgotten the cards that were read: open the backup again (%w)", err)
	}
	return err
}

// Close destroys the shares and the backup key.
func (r *Round) Close() { r.opening.Close() }
