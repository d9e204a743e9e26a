// Package certpages has the pages that list, issue, sign and import certificates, and those of revocation lists.
package certpages
