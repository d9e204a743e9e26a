package base

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/spf13/cobra"
)

// remoteFlags name a node that is reached over HTTPS. The token is never a flag, because all local users can see arguments.
type remoteFlags struct {
	url, tokenFile, caFile string
}

func (r *remoteFlags) register(root *cobra.Command) {
	f := root.PersistentFlags()
	f.StringVar(&r.url, "url", "", "`URL` of a node, to use its API over HTTPS (or KEYFERRY_URL)")
	f.StringVar(&r.tokenFile, "token-file", "", "`file` with the API token for --url (or KEYFERRY_TOKEN_FILE, or the API token in KEYFERRY_TOKEN)")
	f.StringVar(&r.caFile, "ca-file", "", "`file` with the CA certificates for --url, such as owner.pem (or KEYFERRY_CA_FILE)")
}

// ChooseNode decides between the socket and a URL. Flags take precedence over the environment. It
// refuses to guess, because on the socket the caller has all rights, and may be on another cluster.
func (a *App) ChooseNode(c *cobra.Command, _ []string) error {
	r := &a.remote
	flags := c.Flags()
	switch {
	case flags.Changed("url") && flags.Changed("socket"):
		return UsageError("use either --url or --socket, not both")
	case flags.Changed("url") && r.url == "":
		return UsageError("--url is empty")
	case !flags.Changed("url") && !flags.Changed("socket"):
		r.url = os.Getenv("KEYFERRY_URL")
		if r.url != "" && os.Getenv("KEYFERRY_SOCKET") != "" {
			a.Node = api.FailingClient(errors.New("both KEYFERRY_URL and KEYFERRY_SOCKET are set: unset one, or choose with --url or --socket"))
			return nil
		}
	}

	if r.url == "" {
		if r.tokenFile != "" || r.caFile != "" {
			return UsageError("--token-file and --ca-file need --url or KEYFERRY_URL")
		}
		a.Node = api.NewSocketClient(a.Socket)
		return nil
	}

	var err error
	// A URL from the environment also applies to commands that need no node, so its error is returned only when the client is used.
	if a.Node, err = r.client(a.Err); err != nil && !flags.Changed("url") {
		// the command may need no node
		a.Node = api.FailingClient(err)
		err = nil
	}
	return err
}

func (r *remoteFlags) client(warnings io.Writer) (*api.Client, error) {
	token, err := r.token()
	if err != nil {
		return nil, err
	}
	remote := api.Remote{URL: r.url, Token: token, OnStale: sync.OnceFunc(func() {
		fmt.Fprintln(warnings, "Warning: this node cannot reach the cluster's leader, so it may not know recent changes.")
	})}
	if file := cmp.Or(r.caFile, os.Getenv("KEYFERRY_CA_FILE")); file != "" {
		if remote.RootCAs, err = identity.Authorities(file); err != nil {
			return nil, fmt.Errorf("the CA file: %w", err)
		}
	}
	return api.NewRemoteClient(remote)
}

func (r *remoteFlags) token() (string, error) {
	file := cmp.Or(r.tokenFile, os.Getenv("KEYFERRY_TOKEN_FILE"))
	text := os.Getenv("KEYFERRY_TOKEN")
	switch {
	case file == "" && text == "":
		return "", errors.New(`a node's URL needs an API token: give --token-file, or set KEYFERRY_TOKEN. Create one on your account page in WebConf`)
	case file == "":
		return findToken([]byte(text), "KEYFERRY_TOKEN")
	}

	content, err := files.Read(file, 64<<10, "an API token")
	if err != nil && strings.Contains(file, authn.TokenPrefix) {
		return "", errors.New("the file of the API token does not exist: give the name of a file, not the API token itself")
	} else if err != nil {
		return "", fmt.Errorf("the file of the API token: %w", err)
	}
	return findToken(content, file)
}

var tokenPattern = regexp.MustCompile(`\bkf[a-z]_[0-9A-Za-z_-]+`)

// findToken returns the one token in a text, such as a line of a shell script or the JSON of
// "keyferry api-tokens create".
func findToken(content []byte, source string) (string, error) {
	tokens := slices.Compact(tokenPattern.FindAllString(string(files.Decode(content)), -1))
	switch len(tokens) {
	case 0:
		if _, err := files.Text(content); err != nil {
			return "", fmt.Errorf("%s contains no API token that can be read: %w", source, err)
		}
		return "", fmt.Errorf("%s contains no API token: one starts with %s", source, authn.TokenPrefix)
	case 1:
		return tokens[0], nil
	}
	return "", fmt.Errorf("%s contains several API tokens: keep only one", source)
}
