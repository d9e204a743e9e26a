package base

import (
	"context"
	"crypto/rand"
	"fmt"
	"html/template"
	"log/slog"
	"sync/atomic"

	"github.com/keyferry/keyferry/api/apiserver"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/proxies"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/timeline"
	"github.com/labstack/echo/v4"
)

// Config is what a Console needs.
type Config struct {
	Node        *node.Node
	Log         *slog.Logger
	Certificate *webcert.Store
	Reloader    apiserver.Reloader // may be nil
	RecentLog   fmt.Stringer       // may be nil
	Functions   template.FuncMap   // what the features add for templates
}

// A Console holds what the requests to one node share. It lives only in memory.
type Console struct {
	Node        *node.Node
	Log         *slog.Logger
	API         *apiserver.Server
	Situations  situation.Source
	Timelines   timeline.Cache
	Views       *Views
	Static      *Static
	Certificate *webcert.Store
	Running     context.Context // ends when the server stops
	Streams     streams

	Sessions *authn.Sessions
	starts   *authn.Store[startState] // of browsers that make this node a member
	Tries    *authn.Throttle          // of passwords and codes, by address
	Pending  *authn.Pending           // logins and new factors that need another step

	Saved     savedForms   // until their requests are approved
	Reviews   pendingForms // until their reviews are confirmed
	HeldCodes change.Held  // recovery codes, until the smart cards have answered
	Runs      forward.Runs // results of forms for several nodes
	secrets   *shownSecrets

	submissions *submissions // forms that have started jobs

	forwarded *echo.Echo       // for people who are logged in on other nodes
	Routes    map[string]Route // of the console, by key
	proxies   atomic.Pointer[proxies.Trusted]
}

// NewConsole prepares the console and the API of a node. Their streams end with ctx.
func NewConsole(ctx context.Context, cfg Config) (*Console, error) {
	files, err := NewStatic()
	if err != nil {
		return nil, fmt.Errorf("static files: %w", err)
	}

	s := &Console{
		Node:        cfg.Node,
		Log:         cfg.Log,
		Views:       NewLazyViews(files, cfg.Functions),
		Static:      files,
		Certificate: cfg.Certificate,
		Running:     ctx,
		Sessions:    authn.NewSessions(cfg.Node),
		starts:      authn.NewStore[startState]("start-"+cfg.Node.Name()+"-"+rand.Text()[:8], nil), // new nodes often have the same name
		Tries:       authn.NewThrottle(),
		secrets:     newShownSecrets(),
		submissions: newSubmissions(),
	}
	s.Situations.Console = cfg.Certificate
	s.Pending = authn.NewPending(s.Sessions.CookieName)
	cfg.Node.KeepSessions(s.Sessions)

	s.API = apiserver.New(apiserver.Config{
		Node:              cfg.Node,
		Log:               cfg.Log,
		Situation:         &s.Situations,
		Running:           ctx,
		Reloader:          cfg.Reloader,
		RecentLog:         cfg.RecentLog,
		Certificate:       cfg.Certificate,
		Fingerprint:       s.fingerprintAtURL,
		BehindProxy:       func() bool { return len(s.trusted()) > 0 },
		ClientAddress:     s.clientAddress,
		ClientCertificate: s.ClientCertificate,
	})
	return s, nil
}
