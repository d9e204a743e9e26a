// Package daemonpages has the pages with which a new node creates or joins a cluster, the search, and the guides.
package daemonpages
