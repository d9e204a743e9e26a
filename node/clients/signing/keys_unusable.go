package signing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// Warnings returns a sentence for each key that a client names and cannot use. For a client of all keys, it has one if the slot has
// keys and the client can use none.
func (s *Signing) Warnings(c model.Client) (list []string) {
	state := s.h.State()
	for _, name := range c.Keys {
		if n := s.usableByName(state, c, name); c.PKCS11 && n > 1 {
			list = append(list, fmt.Sprintf("%d keys of slot %q are called %q, and the client can use all of them: "+
				"list a fingerprint instead, or rename the others", n, c.Slot, name))
		} else if why := s.whyUnusable(state, c, name); why != "" {
			list = append(list, why)
		}
	}

	all := s.names.of(s.h.State(), c.Slot)
	if len(c.Keys) > 0 || len(all) == 0 || c.OwnKeys {
		return list
	}

	for name := range all {
		if _, err := s.resolveKey(c, "", name); err == nil {
			return nil
		}
	}
	return []string{fmt.Sprintf("the client %s can use no key of slot %q: none has a purpose that both the client and the slot allow", c.Name, c.Slot)}
}

// Unusable returns the names of the keys that a client names and cannot use.
func (s *Signing) Unusable(c model.Client) (names []string) {
	state := s.h.State()
	for _, name := range c.Keys {
		namesakes := len(s.names.find(state, c.Slot, name)) > 1
		if c.PKCS11 && namesakes && s.usableByName(state, c, name) > 0 { // such a program chooses among them itself
			continue
		}
		if s.whyUnusable(state, c, name) != "" {
			names = append(names, name)
		}
	}
	return names
}

// usableByName counts the keys with a name that a client may use.
func (s *Signing) usableByName(state *state.State, c model.Client, name string) (n int) {
	for _, h := range s.names.find(state, c.Slot, name) {
		if MayUse(state, c, h) == nil {
			n++
		}
	}
	return n
}

// whyUnusable says why a client cannot use the key with a name, or returns "".
func (s *Signing) whyUnusable(state *state.State, c model.Client, name string) string {
	switch h, err := s.resolveKey(c, "", name); {
	case err != nil:
		return err.Error()
	case !refusesSecret(state, c, h):
		return cmp.Or(deriveWarning(state, c, h, name), rightsWarning(c, h, name))
	case coverage.OnlyWraps(state, c.Slot, h.Fingerprint):
		return fmt.Sprintf("the key %q only wraps other keys: that needs the right %q", name, model.RightWrap)
	}
	return fmt.Sprintf("no client can use the key %q, because it may wrap, unwrap or derive keys: create another one in Keyferry", name)
}

// rightsWarning says why none of a client's rights applies to a private key, if that is so. A client that only manages keys needs none.
func rightsWarning(c model.Client, h model.Held, name string) string {
	uses := []string{model.RightSign, model.RightDecrypt, model.RightDerive, model.RightAES, model.RightHMAC}
	if h.Class == model.SecretKey || !slices.ContainsFunc(uses, c.May) {
		return ""
	}

	fitting := rightsFor(h)
	switch {
	case slices.ContainsFunc(fitting, c.May):
		return ""
	case len(fitting) == 0:
		return fmt.Sprintf("the attributes of the key %q allow nothing that a client can do: use another key", name)
	}
	return fmt.Sprintf("no right of the client %s fits the key %q (%s), which needs the right to %s", c.Name, name, h.Type, strings.Join(fitting, " or "))
}

// rightsFor returns the rights with which a client can use a private key.
func rightsFor(h model.Held) (rights []string) {
	allows := func(use hsm.Usage) bool { return !coverage.UsagesKnown(h) || coverage.UsagesOf(h)&use != 0 }
	if allows(hsm.UseSign) {
		rights = append(rights, model.RightSign)
	}
	if allows(hsm.UseDecrypt) && strings.HasPrefix(h.Type, pubkey.RSA) {
		rights = append(rights, model.RightDecrypt)
	}
	if allows(hsm.UseDerive) && strings.HasPrefix(h.Type, pubkey.EC) {
		rights = append(rights, model.RightDerive)
	}
	return rights
}

// showUnusable adds the keys that a client would name in vain to the review of a request, so that a dry run finds them too.
func (s *Signing) showUnusable(caller callers.Caller, c model.Client) {
	for _, name := range s.Unusable(c) {
		local.Show(caller, local.Consequence{Kind: local.Programs, Subject: "Client " + c.Name, Finding: true,
			Text: fmt.Sprintf("Cannot use %s: %s", name, s.whyUnusable(s.h.State(), c, name))})
	}
}
