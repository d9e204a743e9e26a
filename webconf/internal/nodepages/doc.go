// Package nodepages has the pages of the cluster and its nodes: membership, settings, recovery, identities and trust.
package nodepages
