// Package backuppages has the pages of backups with their destinations and drills, of restores, and of key escrow.
package backuppages
