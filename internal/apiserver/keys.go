package apiserver

import "github.com/keyferry/keyferry/internal/api"

// findKey returns the fingerprint of the key that a request names by its fingerprint, label or ID.
func (c *call) findKey(k api.KeyRef) (string, error) { return c.m.Keys.Find(k.Slot, k.Key) }
