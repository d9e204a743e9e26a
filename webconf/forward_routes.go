package webconf

import (
	"github.com/keyferry/keyferry/cluster"
)

// remoteRoutes lead to other nodes, and show what came back.
func remoteRoutes() []route {
	return []route{
		getRoute("/on/:node/*", cluster.MayView, relay),
		postRoute("/on/:node/*", cluster.MayView, relay).limit(maxBackup),
		getRoute("/results/:id", cluster.MayView, resultsPage),
		getRoute("/repeat/:id", cluster.MayView, repeatPage).forwardable(),
	}
}

// routeOf returns the route of the console for an escaped path, or the zero route.
func (s *Server) routeOf(method, path string) route {
	ec := s.forwarded.NewContext(nil, nil)
	s.forwarded.Router().Find(method, path, ec)
	return s.routes[method+" "+ec.Path()]
}
