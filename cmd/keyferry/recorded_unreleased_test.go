package main

import (
	"net/http"
	"strings"
)

// unreleasedCalls calls routes that no recorded program has. Their answers are only checked against the OpenAPI document, and become its
// examples. Once a release with these routes is recorded, the calls become steps.
func (s *scenario) unreleasedCalls() {
	n := s.newNode("node1", plainNode)
	defer n.stop()

	n.lone.must("", "init", "--name", "sets")
	n.lone.must("", "slots", "create", "payments", "--mode", "generated")
	for _, name := range []string{"anna", "berta", "carla"} {
		addOfficer(n.lone, name, "--role", "crypto-officer=payments")
	}

	// The slot comes first, because the cluster's set makes each later change of a policy wait for approval.
	n.unrecorded("PUT /slots/payments/policy-sets/two-person", "/slots/:label/policy-sets/:set")
	n.unrecorded("GET /slots/payments/policy-sets", "/slots/:label/policy-sets")
	n.unrecorded("PUT /policy-sets/two-person", "/policy-sets/:set")
	n.unrecorded("GET /policy-sets", "/policy-sets")
}

// unrecorded sends a request without a body that must succeed, and keeps the exchange.
func (n *scenarioNode) unrecorded(request, route string) {
	n.t.Helper()
	e := n.roundTrip(n.prepare("unreleased", request, ""))
	e.Route = route
	if e.Status >= http.StatusBadRequest {
		n.t.Errorf("%s: %d %s", e.name(), e.Status, strings.TrimSpace(string(e.Body)))
	}
	n.exchanges = append(n.exchanges, e)
}
