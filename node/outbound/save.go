package outbound

import (
	"context"
	"encoding/pem"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
)

// save applies cmd. id points to the field of cmd that names its secrets. If that field is empty, save first stores s, and sets the
// field to their ID.
func (m *Manager) save(ctx context.Context, caller callers.Caller, cmd commands.Command, s secrets, id *string) error {
	if content := s.encode(); content != nil && *id == "" {
		*id = idOf(content)
		if err := caller.Review(ctx, m.h.State(), cmd); err != nil { // before anything is stored
			return err
		}
		if err := m.vault.put(content); err != nil {
			return acts.Refuse("nothing was changed, because the secrets cannot be stored on %s: %w", m.node, err)
		}
	}
	return m.apply(ctx, caller, cmd)
}

// apply returns once this node uses the new settings, so that the user can test them at once.
func (m *Manager) apply(ctx context.Context, caller callers.Caller, cmd commands.Command) error {
	index, err := m.h.Cluster.Apply(ctx, cmd, caller)
	if err != nil {
		return err
	}
	acts.AwaitState(ctx, m.h.Cluster, 5*time.Second, func(s *state.State) bool { return s.Index >= index })
	m.update(ctx, false)
	return nil
}

// invalid returns a refusal that is about one field.
func invalid(field, format string, args ...any) error {
	return model.About(field, acts.Refusing(&model.Error{Code: model.Invalid, Message: fmt.Sprintf(format, args...)}))
}

// given returns a setting of a request, or otherwise if it was left out.
func given[T any](setting *T, otherwise T) T {
	if setting == nil {
		return otherwise
	}
	return *setting
}

func clip(text string) string { return acts.Clip(text, 60) }

func checkName(name string) error {
	if model.CheckNodeName(name) != nil {
		return invalid("name", "the name must have 1 to 63 lowercase letters, digits and hyphens, with no hyphen at either end")
	}
	return nil
}

// checkNew refuses a name that exists, if a new one was asked for.
func checkNew(noun, name string, version *uint64, old model.Saved) error {
	if version != nil && *version == 0 && old.Version != 0 {
		return invalid("name", "the %s %s exists already: choose another name, or change it (on the command line, with --replace)", noun, name)
	}
	return nil
}

// checkAllowed gives an early answer. Each node decides again before it uses an address.
func (m *Manager) checkAllowed(field, address string) error {
	if err := m.Allowed().refusal(m.node, address); err != nil {
		return invalid(field, "%v", err)
	}
	return nil
}

// checkSecret does not quote the value.
func checkSecret(field, value string) error {
	if len(value) > maxSecret || strings.ContainsFunc(value, unicode.IsControl) {
		return invalid(field, "the %s must be one line of at most %d bytes", strings.ReplaceAll(field, "_", " "), maxSecret)
	}
	return nil
}

// issuers returns the certificates in a text and nothing else, such as a private key that was pasted with them.
func issuers(text string) (string, error) {
	if strings.TrimSpace(text) == "" {
		return "", nil
	}
	certificates, err := identity.Certificates([]byte(text))
	if err != nil {
		return "", invalid("issuers", "the CA certificates cannot be read: %v", err)
	}
	var b strings.Builder
	for _, c := range certificates {
		b.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	return b.String(), nil
}
