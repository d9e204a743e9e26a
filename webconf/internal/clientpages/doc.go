// Package clientpages has the pages of the programs that use keys: applications and signing clients.
package clientpages
