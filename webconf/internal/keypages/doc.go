// Package keypages has the pages of keys, of their coverage by nodes, and of their synchronization with its packages and receipts.
package keypages
