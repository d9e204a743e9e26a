package api

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// Prefix is the beginning of the path of every operation.
const Prefix = "/api/v1"

// Headers for reading one's own writes.
const (
	// IndexHeader in a response is the position in the cluster's log that the node has reached. In a
	// request, it makes the node refuse to answer from an earlier position.
	IndexHeader = "Keyferry-Index"

	// StaleHeader is "true" if the node could not reach the leader, and may lack recent changes.
	StaleHeader = "Keyferry-Stale"
	// OnceHeader is "true" in a call that must not repeat an earlier one: see callers.Caller.Once.
	OnceHeader = "Keyferry-Request-Once"
	// IncompleteHeader is "true" in the response of DownloadBackup if the file lacks keys of its node, or cannot be restored.
	IncompleteHeader = "Keyferry-Incomplete"
)

// Reach says where an operation is served, and to whom.
type Reach int

const (
	// SocketOnly operations are served only on the node's Unix socket.
	SocketOnly Reach = iota
	// Network operations are also served over HTTPS, to callers with an API token.
	Network
	// SigningClients operations are served only over HTTPS, to clients.
	SigningClients
	// Public operations are served on the socket and over HTTPS, without authentication.
	Public
)

// A Spec describes an operation, apart from its types.
type Spec struct {
	Name    string // of its variable, and its operationId
	Summary string // one line, in the imperative
	Method  string
	Path    string // after Prefix, with parameters such as :slot

	// May is the permission that the caller needs: for the slot in the path, or for any slot if
	// the path names none. The cluster decides again when it applies a change.
	May   model.Permission
	Reach Reach

	// ForJobs operations are also served to an API token for one client. If the path has a name, it must be that client's.
	ForJobs bool

	// Always operations need no permission on the socket, and are served there even while the
	// node is new, sealed or removed from its cluster.
	Always bool

	// MaxBody limits the request body, in bytes. The default is MaxJSON for POST and PUT.
	MaxBody int64

	// Lenient operations accept any JSON body and ignore it, as their released versions did.
	Lenient bool

	// NullIfEmpty operations can respond with null instead of an empty list, as their released versions did.
	NullIfEmpty bool

	// Produces is the media type of a File response.
	Produces string

	// Resumable downloads support range and conditional requests.
	Resumable bool

	// Risky declares that a person must see the consequences of the operation first, and lists the commands that call it. The operation is
	// then also served under DryRunPrefix, and those commands show its review at a terminal, and have --yes and --dry-run. Its handler
	// must change nothing before its first replicated command.
	Risky []string
}

// IsRisky reports whether the operation has a review.
func (s Spec) IsRisky() bool { return len(s.Risky) > 0 }

// An Operation is an Op without its type parameters.
type Operation struct {
	Spec
	Request, Response reflect.Type
	Params            []Param
	Consumes          string // media type of the request body, or empty if there is none
	Example           any    // a Request

	upload []int // index of the request's field that is the body, if it has one
}

// An Op is an operation that takes a request of type Q and responds with an A.
type Op[Q, A any] struct{ *Operation }

var operations []*Operation

// Operations returns all operations, ordered by path and method.
func Operations() []*Operation {
	return slices.SortedFunc(slices.Values(operations), func(a, b *Operation) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Method, b.Method))
	})
}

// declare adds an operation to the table. The example is a realistic request, for the documentation.
func declare[A, Q any](s Spec, example Q) Op[Q, A] {
	return Op[Q, A]{register(&s, example, (*A)(nil))}
}

// register is not generic, so that it is compiled once. The response is a nil pointer of its type.
func register(s *Spec, example, response any) *Operation {
	o := &Operation{Spec: *s, Request: reflect.TypeOf(example), Response: reflect.TypeOf(response).Elem(), Example: example}
	if s.Method == http.MethodPost || s.Method == http.MethodPut {
		o.Consumes = JSON
		o.MaxBody = cmp.Or(s.MaxBody, MaxJSON)
	}
	o.readTags()
	operations = append(operations, o)
	return o
}

// Media types of request bodies.
const (
	JSON      = "application/json"
	Multipart = "multipart/form-data"
)

// Shorter names for the declarations.
const (
	get  = http.MethodGet
	head = http.MethodHead
	post = http.MethodPost
	put  = http.MethodPut
	del  = http.MethodDelete
)
