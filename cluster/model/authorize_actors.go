package model

import "strings"

// Actor is who acts: a person with an account, root on the node's command line, a PKCS#11 client, or the node itself.
// The web layer of the node where the person is logged in vouches for the name.
type Actor struct {
	Kind string `json:"kind"` // ByAccount, ByConsole, ByClient or ByNode
	Name string `json:"name"` // account name, user name on the node, client name, or node name

	Token string `json:"token,omitempty"` // ID of the API token with which a program acts for the account

	// ProviderOnly is set if only the identity provider vouches for the person, who has not confirmed the login with a passkey.
	ProviderOnly bool `json:"provider_only,omitempty" since:"8"`
}

// Kinds of actors.
const (
	ByAccount = "account" // logged in with an account of the cluster
	ByConsole = "console" // on the Unix socket of a node, where file permissions decide
	ByNode    = "node"    // the daemon by itself
	ByClient  = "client"  // a PKCS#11 client
)

// String is how the actor shows up beside what it made. It leaves out the API token, so it must not be read back to act.
func (a Actor) String() string { return a.Kind + "/" + a.Name }

// Via returns the words that follow the name of an actor with an API token, with a leading space. It is empty for other actors.
func (a Actor) Via() string {
	if a.Token == "" {
		return ""
	}
	return " with API token " + a.Token
}

// Owner returns the actor without its API token and the way of its login: the person who answers for it.
func (a Actor) Owner() Actor { return Actor{Kind: a.Kind, Name: a.Name} }

// SpeaksFor reports whether a is the other actor, or the person whose API token that is.
func (a Actor) SpeaksFor(other Actor) bool { return a == other || a == other.Owner() }

// InPerson returns an error if the actor uses an API token. It guards actions that only people may take.
func (a Actor) InPerson() error {
	if a.Token != "" {
		return Refuse("api-token-in-person", a.Token)
	}
	return nil
}

// By reads what String wrote.
func By(s string) Actor {
	kind, name, _ := strings.Cut(s, "/")
	return Actor{Kind: kind, Name: name}
}

func (a Actor) Validate() error {
	if a.Token != "" {
		return Check(CheckOneOf("kind of actor with an API token", a.Kind, ByAccount), CheckAccountName(a.Name), CheckAPITokenID(a.Token))
	}
	switch a.Kind {
	case ByAccount:
		return CheckAccountName(a.Name)
	case ByNode:
		return CheckName("node name", a.Name)
	case ByClient:
		return CheckName("name of the client", a.Name)
	}
	return Check(CheckOneOf("kind of actor", a.Kind, ByAccount, ByConsole, ByNode), CheckLine("actor name", a.Name, 64))
}
