// An agent repeats a change when its reply was lost. This file makes sure that the change runs only once.

package objects

import (
	"slices"
	"sync"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	maxRemembered = 256 // results for each client; an agent repeats a request within seconds
	maxConcurrent = 16  // changes of each client
)

// requests remembers the changes of each client, so that a repeated request gets the first result.
type requests struct {
	mu      sync.Mutex
	clients map[string][]*request // oldest first
}

type request struct {
	id     p11client.RequestID
	done   chan struct{}
	ended  bool // guarded by requests.mu
	result p11client.Changed
	err    error
}

// once runs f, unless the request is known. A request that failed without a change is forgotten, so that it can be retried.
func (rs *requests) once(client string, id p11client.RequestID, f func() (p11client.Changed, error)) (p11client.Changed, error) {
	r, first, err := rs.begin(client, id)
	if err != nil {
		return p11client.Changed{}, err
	}
	if first {
		r.result, r.err = f()
		rs.end(client, r)
	}
	<-r.done
	return r.result, r.err
}

func (rs *requests) begin(client string, id p11client.RequestID) (r *request, first bool, err error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	list := rs.clients[client]
	running := 0
	for _, r := range list {
		if r.id == id && id != (p11client.RequestID{}) {
			return r, false, nil
		}
		if !r.ended {
			running++
		}
	}

	if running >= maxConcurrent {
		return nil, false, busy("%d changes of the client %s are already under way on this node", running, client)
	}
	if len(list) >= maxRemembered {
		oldest := slices.IndexFunc(list, func(r *request) bool { return r.ended })
		list = slices.Delete(list, oldest, oldest+1)
	}
	if rs.clients == nil {
		rs.clients = map[string][]*request{}
	}

	r = &request{id: id, done: make(chan struct{})}
	rs.clients[client] = append(list, r)
	return r, true, nil
}

func (rs *requests) end(client string, r *request) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r.ended = true
	if r.err != nil && p11client.CodeOf(r.err) != p11client.Incomplete {
		rs.clients[client] = slices.DeleteFunc(rs.clients[client], func(other *request) bool { return other == r })
	}
	close(r.done)
}
