package review

import "github.com/keyferry/keyferry/cluster/model"

func (c *comparison) describeNewSSHKey(d model.Destination) {
	old := c.Before.Destinations[d.Name].PublicKey
	if old != "" && d.PublicKey != "" && d.PublicKey != old {
		c.add(Keys, "Destination "+d.Name, "It gets a new SSH key. Backups there fail until you authorize that key on the server.")
	}
}

// listExposedSSHKeys is for the removal of a node, whose machine keeps the secrets of the destinations.
func (c *comparison) listExposedSSHKeys() {
	for _, name := range sorted(c.Before.Destinations) {
		if c.Before.Destinations[name].PublicKey != "" {
			c.add(Next, "Destination "+name, "The node knows its SSH key. Save the destination again to get a new one, and remove the old one on the server.")
		}
	}
}
