package webconf

// findKey is the slot and the fingerprint of the key that the address names in any way.
func (c *call) findKey() (slot, fingerprint string, err error) {
	slot, name := c.theKey()
	fingerprint, err = c.m.Keys.Find(slot, name)
	return slot, fingerprint, err
}
