package restoreflow

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/sys/files"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/tokens"
)

// A further node may have the HSM of the lost node with its name. That node's last backup names the tokens, and has their stored codes.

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

// survivorStep takes back an existing token. It reports whether that may be one of the lost node.
func (r *round) survivorStep(n slots.NewSlot) (Step, bool) {
	i := slices.IndexFunc(r.files, func(f *file) bool { return f.Node == r.m.Name() && f.Cluster.Generation != r.s.Cluster.Generation })
	if i < 0 {
		return Step{}, false
	}
	from, same := r.files[i], func(t slots.Secret) bool { return t.Slot == n.Label && t.Serial == n.Serial }
	list, err := r.f.tokensIn(from)
	if errors.Is(err, errNoCode) {
		return waitingForCode(Create, from.Domain), true
	}
	if i = slices.IndexFunc(list, same); i < 0 {
		return Step{}, false
	}
	const text = "The node takes its earlier token back."
	switch n.SendKeys = true; {
	case list[i].Mode == cluster.Shared:
		return waiting(Create, Person, "The custodians can no longer open this node's earlier token. Once another node has all keys, delete it with the HSM's tool."), true
	case list[i].Code == nil:
		return r.codeStep(n.Label, waiting(Create, Code, "Enter the authentication code of its earlier token."), text,
			func(ctx context.Context, code []byte) error { n.Code = code; return r.create(ctx, n) }), true
	case !r.f.hasCode(from.Domain):
		return waitingForCode(Create, from.Domain), true
	case list[i].Mode == cluster.Generated:
		n.Mode, n.ReplaceCode = cluster.Generated, true
	default:
		n.Mode = slots.Kept
	}
	return pending(Create, text, func(ctx context.Context) error {
		return r.f.read(from, func(b *backup.File, code *backup.Code) error {
			return restore.WithTokens(b, code, func(list []slots.Secret) error {
				n.Code = list[i].Code
				return r.f.files.tryOnce(from.ID+n.Serial, func() error { return r.create(ctx, n) })
			})
		})
	}), true
}

// tryOnce keeps a code from a backup from reaching a token that may have refused it, also after a restart.
func (s *fileSet) tryOnce(name string, try func() error) error {
	mark := filepath.Join(s.dir(), fmt.Sprintf("%x.tried", sha256.Sum256([]byte(name))))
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
