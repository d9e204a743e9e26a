// Package peers recognizes other machines: a member that has moved, changed its identity key or is sealed, a clone, and a node of another
// cluster with the same ID.
package peers
