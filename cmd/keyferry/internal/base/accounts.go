package base

import (
	"context"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/access/people"
)

// CheckHasPassword refuses a company account, so that nobody is asked for a password that does not exist.
func (a *App) CheckHasPassword(ctx context.Context, account string) error {
	list, err := api.ListPeople.Call(ctx, a.Client(), api.Page{})
	for _, p := range list {
		if p.Name == account && p.Company != nil {
			return people.NoPassword(account)
		}
	}
	return err
}
