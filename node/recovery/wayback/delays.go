package wayback

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
)

// WithDelays adds to a choice of Keep or Copy what the copy has to wait for. k is the key as the nodes have it now.
func (c Choice) WithDelays(k coverage.KeyCoverage) Choice {
	if cause := whyNoSender(k); cause != "" {
		c.Stranded = true
		c.Why += fmt.Sprintf(" That has to wait, because it is only on %s, and %s.", text.And(k.Holders), cause)
	}

	for _, node := range c.Nodes {
		if p := k.Nodes[node]; p == coverage.Unknown || p == coverage.SlotDown {
			c.Why += fmt.Sprintf(" It cannot reach %s yet: %s.", node, k.Reasons[node])
		}
	}
	return c
}

// whyNoSender returns why no node that has a key can send it now, or "" if one can.
func whyNoSender(k coverage.KeyCoverage) string {
	var causes []string
	for _, node := range k.Holders {
		switch p := k.Nodes[node]; {
		case p == coverage.SlotDown:
			causes = append(causes, "the slot is closed on "+node)
		case p == coverage.Unknown && !slices.Contains(k.Unverified, node):
			causes = append(causes, node+" is offline")
		default:
			return ""
		}
	}

	if len(causes) == 0 {
		return ""
	}
	return text.And(causes)
}
