package node

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// Forecasts returns the restart forecast of each node.
func (m *Member) Forecasts() []coverage.Forecast {
	s := m.State()
	around := coverage.Surroundings{Seen: map[string]acts.Seen{}, Voters: m.Cluster.Status().Voters}
	for name := range s.Nodes {
		around.Seen[name] = m.Peers.Seen(name)
	}
	list := make([]coverage.Forecast, 0, len(s.Nodes))
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		list = append(list, coverage.NewForecast(s, name, around))
	}
	return list
}
