package people

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestLastLoginIsNotThatOfARemovedAccount(t *testing.T) {
	login := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	s := &state.State{
		Accounts: map[string]model.Account{
			"anna": {Name: "anna", Created: login.Add(-time.Hour)},
			"carl": {Name: "carl", Created: login.Add(time.Hour)},
		},
		Audit: []model.Entry{
			{Time: login, Act: model.NoteLogin, Object: "account/anna", Result: model.Done},
			{Time: login, Act: model.NoteLogin, Object: "account/carl", Result: model.Done},
		},
	}

	if seen := lastLogins(s); !seen["anna"].Equal(login) || !seen["carl"].IsZero() {
		t.Errorf("got %v, want only the login of anna", seen)
	}
}
