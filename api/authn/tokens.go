package authn

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

const (
	// TokenPrefix starts the secret of every API token, so that users and secret scanners recognize it.
	TokenPrefix = "kfa_"

	// signingPrefix starts the access token of a signing client.
	signingPrefix = "kfs_"

	// DefaultTokenDays and MaxTokenDays are the default and the maximum validity of a token.
	DefaultTokenDays = 90
	MaxTokenDays     = 365
)

// Errors of Authenticate. None repeats the secret, and only the holder of a secret learns that it has expired.
var (
	ErrTokenMalformed = errors.New("this is not an API token: a token starts with " + TokenPrefix + " and is shown once, when it is created")
	ErrSigningToken   = errors.New("this is the client secret of an HTTPS client, which can only request signatures: create an API token for this API")
	ErrTokenUnknown   = errors.New("the API token is not valid: it is wrong, was revoked, expired long ago, or still waits for approval")
	ErrTokenExpired   = errors.New("the API token has expired")
)

// Authenticate returns the actor whose API token has the given secret. Its error matches one of the errors above.
// It compares the secret with every token in constant time, and does not check any permission.
func Authenticate(s *state.State, secret string, now time.Time) (model.Actor, error) {
	switch secret = strings.TrimSpace(secret); {
	case strings.HasPrefix(secret, signingPrefix):
		return model.Actor{}, ErrSigningToken
	case !strings.HasPrefix(secret, TokenPrefix):
		return model.Actor{}, ErrTokenMalformed
	}

	var (
		actor model.Actor
		token model.APIToken
	)

	hash := []byte(hashSecret(secret))
	for name, account := range s.Accounts {
		for _, t := range account.APITokens {
			if subtle.ConstantTimeCompare(hash, []byte(t.Hash)) == 1 && !account.Disabled {
				actor = model.Actor{Kind: model.ByAccount, Name: name, Token: t.ID}
				token = account.Bounded(t)
			}
		}
	}

	switch {
	case actor.Token == "":
		return model.Actor{}, ErrTokenUnknown
	case token.Expired(now):
		const minute = "2006-01-02 15:04 UTC"
		return model.Actor{}, fmt.Errorf("%w: %s was valid until %s, and it is %s on this node. Create a new one",
			ErrTokenExpired, token.ID, token.Expires.UTC().Format(minute), now.UTC().Format(minute))
	}

	return actor, nil
}

// hashSecret needs neither a salt nor a slow function, because a secret has 130 random bits.
func hashSecret(secret string) string { return acts.DigestHex([]byte(secret)) }

// A Replica is a node's access to the replicated state, such as a *cluster.Cluster.
type Replica interface {
	State() *state.State
	Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error)
}

// A Token describes an API token, without its secret or the hash of the secret.
type Token struct {
	ID      string            `json:"id"` // its name with a random suffix; it is not secret
	Name    string            `json:"name"`
	Account string            `json:"account"`          // the account for which it acts
	Roles   []model.RoleGrant `json:"roles"`            // the roles that it is limited to; if empty, it has those of the account
	Current []model.RoleGrant `json:"effective_roles"`  // the roles that both the token and the account have now
	Client  string            `json:"client,omitempty"` // if set, it can only request periods for this client, and close it
	Created time.Time         `json:"created"`
	Expires time.Time         `json:"expires"`
	Expired bool              `json:"expired"`
	Pending bool              `json:"pending,omitempty"` // it waits for approval, and does not work yet
}

func describeToken(a model.Account, t model.APIToken, now time.Time) Token {
	t = a.Bounded(t)
	return Token{
		ID: t.ID, Name: t.Name(), Account: a.Name, Client: t.Client,
		Roles: append([]model.RoleGrant{}, t.Roles...), Current: append([]model.RoleGrant{}, a.InEffect().RolesWith(t)...),
		Created: t.Created, Expires: t.Expires, Expired: t.Expired(now),
	}
}

// A TokenRequest says which token to create.
type TokenRequest struct {
	Name  string            `json:"name"`            // 1 to 63 lowercase letters, digits and hyphens; required
	Roles []model.RoleGrant `json:"roles,omitempty"` // the roles of the account that it gets; required without a client
	Days  int               `json:"days,omitempty"`  // how long it is valid: up to MaxTokenDays days, DefaultTokenDays by default

	Client string `json:"client,omitempty"` // instead of roles: the only client for which it can request periods, and which it can close
}

// CreateToken creates a token for the actor's account and returns its secret, which is stored nowhere. The caller must have verified
// that the user has just logged in.
//
// If the error is model.NeedsApproval, the token and its secret are returned too, and work once the request is approved.
// With any other error there is no secret. [model.FieldOf] names the field of req that an error is about.
func CreateToken(ctx context.Context, r Replica, caller callers.Caller, req TokenRequest, now time.Time) (token Token, secret string, err error) {
	if caller.Kind != model.ByAccount {
		return Token{}, "", &model.Error{Code: model.Denied, Message: "an API token belongs to an account: log in to create one"}
	}

	days := cmp.Or(req.Days, DefaultTokenDays)
	if days < 1 || days > MaxTokenDays {
		return Token{}, "", model.About("days", &model.Error{Code: model.Invalid, Message: fmt.Sprintf("an API token is valid for 1 to %d days", MaxTokenDays)})
	}
	if err := refuseSecret(req.Name); err != nil {
		return Token{}, "", model.About("name", err)
	}

	id, err := model.NewAPITokenID(strings.TrimSpace(req.Name))
	if err != nil {
		return Token{}, "", err
	}

	roles, err := tokenRoles(r.State(), caller.Actor, req)
	if err != nil {
		return Token{}, "", err
	}

	secret = TokenPrefix + rand.Text()
	now = now.UTC().Truncate(time.Second)
	t := model.APIToken{ID: id, Hash: hashSecret(secret), Roles: roles, Created: now, Expires: now.AddDate(0, 0, days), Client: req.Client}
	_, err = r.Apply(ctx, &commands.CreateAPIToken{Account: caller.Name, ID: t.ID, Hash: t.Hash, Roles: t.Roles, Expires: t.Expires, Client: t.Client}, caller)
	if errors.Is(err, model.Behind) { // the token exists, and this is the only chance to show its secret
		err = nil
	}
	if err != nil && !errors.Is(err, model.NeedsApproval) {
		return Token{}, "", withTokenField(err)
	}

	account := r.State().Accounts[caller.Name]
	if stored, ok := account.APIToken(id); ok {
		t = stored
	}
	return describeToken(account, t, now), secret, err
}

// tokenRoles returns the roles of a new token.
func tokenRoles(s *state.State, owner model.Actor, req TokenRequest) ([]model.RoleGrant, error) {
	client, there := s.Clients[req.Client]
	switch {
	case req.Client == "" && len(req.Roles) == 0: // the cluster takes that for all roles, also later ones
		return nil, model.About("roles", &model.Error{Code: model.Invalid, Message: "name at least one role for the API token, or its client"})
	case req.Client == "":
		return req.Roles, nil
	case len(req.Roles) > 0:
		return nil, model.About("client", &model.Error{Code: model.Invalid, Message: "an API token has either roles or one client"})
	case !there || !s.Sees(owner, client.Slot):
		return nil, model.About("client", &model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no client %q", acts.Clipped(Redact(req.Client)))})
	}
	return commands.ClientRoles(client.Slot), nil
}

// withTokenField adds to a refusal which field of a TokenRequest it is about.
func withTokenField(err error) error {
	if e, ok := errors.AsType[*model.Error](err); ok {
		switch e.Reason {
		case "api-token-name":
			return model.About("name", err)
		case "api-token-role", "no-slot":
			return model.About("roles", err)
		case "api-token-past", "api-token-long":
			return model.About("days", err)
		}
	}
	return err
}

// refuseSecret refuses a secret where a name belongs, before a message can repeat it.
func refuseSecret(name string) error {
	if strings.Contains(name, TokenPrefix) || strings.Contains(name, signingPrefix) {
		return &model.Error{Code: model.Invalid, Message: "this looks like the API token itself: give its ID instead"}
	}
	return nil
}

// ListTokens returns the tokens that the actor, working at node, may see and revoke, by account and then oldest first. Anyone who
// manages accounts gets all of them, any other user their own, and any other token only itself.
func ListTokens(s *state.State, actor model.Actor, node string, now time.Time) []Token {
	all := state.Authorize(s, actor, node, model.MayManageAccounts, "") == nil
	tokens := []Token{}
	for _, name := range slices.Sorted(maps.Keys(s.Accounts)) {
		account := s.Accounts[name]
		own := actor.Kind == model.ByAccount && actor.Name == name
		for _, t := range account.APITokens {
			if !t.Stale(now) && (all || (own && (actor.Token == "" || actor.Token == t.ID))) {
				tokens = append(tokens, describeToken(account, t, now))
			}
		}

		for _, p := range s.PendingAPITokens(name, now) {
			if all || (own && actor.Token == "") {
				t := describeToken(account, p.APIToken, now)
				t.Pending = true
				tokens = append(tokens, t)
			}
		}
	}

	return tokens
}

// RevokeToken revokes the token with the given ID on all nodes, and returns it. It never waits for approval.
// A token that ListTokens does not return for the actor is model.NotFound.
func RevokeToken(ctx context.Context, r Replica, caller callers.Caller, node, id string, now time.Time) (Token, error) {
	if err := refuseSecret(id); err != nil {
		return Token{}, err
	}

	tokens := ListTokens(r.State(), caller.Actor, node, now)
	i := slices.IndexFunc(tokens, func(t Token) bool { return t.ID == strings.TrimSpace(id) })
	if i < 0 {
		return Token{}, &model.Error{Code: model.NotFound,
			Message: "there is no API token with this ID that you may revoke: an ID is the name, a dot and eight characters. " +
				"It may have been revoked already"}
	}

	if _, err := r.Apply(ctx, &commands.RevokeAPIToken{Account: tokens[i].Account, ID: tokens[i].ID}, caller); err != nil {
		return Token{}, err
	}
	return tokens[i], nil
}

var secretPattern = regexp.MustCompile(`(?i)\b(` + TokenPrefix + `|` + signingPrefix + `)[0-9A-Z]{20,}`)

// Redact removes the secrets of API tokens and signing clients from s. Users paste them in place of names, which errors and logs repeat.
func Redact(s string) string { return secretPattern.ReplaceAllString(s, "${1}…") }
