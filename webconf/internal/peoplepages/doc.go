// Package peoplepages has the pages of logins, accounts and API tokens, and those of approvals and their policies.
package peoplepages
