package restoreflow

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/slots"
)

// A node that joins the restored cluster may have the surviving HSM of the lost node with the same name. It then takes the tokens there back
// instead of creating new ones. The lost node's last backup names those tokens, and has their stored codes.

// tokensIn returns the tokens of the node that created a file. Their codes are overwritten.
func (f *Flow) tokensIn(from *file) (_ []slots.Secret, err error) {
	from.mu.Lock()
	defer from.mu.Unlock()
	if from.tokens == nil {
		err = f.read(from, func(b *backup.File, code *backup.Code) error {
			return restore.WithTokens(b, code, func(list []slots.Secret) error { from.tokens = list; return nil })
		})
	}
	return from.tokens, err
}

// survivorStep returns the step that takes back the existing token in n. It reports false if no backup suggests that the token belonged to the
// lost node.
func (r *round) survivorStep(n slots.NewSlot) (Step, bool) {
	first := true
	for _, from := range r.files {
		if from.Node != r.m.Name() || from.Cluster.Generation == r.s.Cluster.Generation {
			continue
		}

		list, err := r.f.tokensIn(from)
		i := slices.IndexFunc(list, func(t slots.Secret) bool { return t.Slot == n.Label && t.Serial == n.Serial })
		switch {
		case i >= 0:
			return r.takeBackStep(n, from, list, i), true
		case first && errors.Is(err, errNoCode): // an earlier file may have an outdated code
			return waitingForCode(Create, from.Domain), true
		case first && err != nil:
			return Step{State: Failed, Action: Create, Text: "The last backup of this node cannot be opened.", Problems: []string{err.Error()}}, true
		}

		first = false
	}

	return Step{}, false
}

// takeBackStep takes back the token with the index i in the list of a file.
func (r *round) takeBackStep(n slots.NewSlot, from *file, list []slots.Secret, i int) Step {
	const text = "The node takes its earlier token back."
	create := r.m.Slots.Create
	n.SendKeys = true
	switch {
	case list[i].Mode == model.Shared:
		return waiting(Create, Person, "The custodians can no longer open this node's earlier token. Once another node has all keys, delete it with the HSM's tool.")
	case list[i].Code == nil:
		return r.codeStep(n.Label, waiting(Create, Code, "Enter the authentication code of its earlier token."), text,
			func(ctx context.Context, code []byte) error { n.Code = code; return r.create(ctx, n) })
	case !r.f.hasCode(from.Domain):
		return waitingForCode(Create, from.Domain)
	case list[i].Mode == model.Generated:
		create = r.m.Slots.Reclaim
	default:
		n.Mode = slots.Kept
	}

	return pending(Create, text, func(ctx context.Context) error {
		return r.f.read(from, func(b *backup.File, code *backup.Code) error {
			return restore.WithTokens(b, code, func(list []slots.Secret) error {
				n.Code = list[i].Code
				return r.f.files.tryOnce(attemptName(code, list[i]), func() error { return create(ctx, callers.Unreviewed(r.actor), n) })
			})
		})
	})
}

// attemptName names the attempt to use the code in t on its token. It is an HMAC under the recovery code, so the name does not help anyone to
// guess the token's code.
func attemptName(recovery *backup.Code, t slots.Secret) string {
	key := recovery.Text()
	defer clear(key)
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%q", t.Serial)
	mac.Write(t.Code)
	return fmt.Sprintf("%x", mac.Sum(nil))
}

// tryOnce calls try, unless an earlier attempt with that name was refused or interrupted. A file records the attempt, so that a token does not
// get the same wrong code twice, even after a restart.
func (s *fileSet) tryOnce(name string, try func() error) error {
	mark := filepath.Join(s.dir(), name+".tried")
	if _, err := os.Stat(mark); err == nil {
		return errors.New("the code in the backup was already tried on this token: add a later backup of this node")
	}
	if err := errors.Join(os.MkdirAll(s.dir(), 0o700), files.Write(mark, nil, 0o600)); err != nil {
		return fmt.Errorf("recording the attempt: %w", err)
	}
	err := try()
	if tokens.Refused(err) || tokens.Interrupted(err) {
		return err
	}
	return errors.Join(err, os.Remove(mark))
}
