package model

import "time"

// An AcceptedRisk is a security officer's decision to leave an item of the cluster's readiness open. It covers only its facts.
type AcceptedRisk struct {
	Item   string    `json:"item"`
	Slot   string    `json:"slot,omitempty"` // empty if the item is about the whole cluster
	Facts  []string  `json:"facts"`          // what was true then, and has been since; only node/status/readiness interprets them
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Reason string    `json:"reason" isolation:"message"`
}

// RiskName returns the name of an acceptance in State.Risks.
func RiskName(item, slot string) string { return item + "/" + slot }
