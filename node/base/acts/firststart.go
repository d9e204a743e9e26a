package acts

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
)

// firstStart ends the name of each actor who has the one-time code of the first start. Unix users have no spaces in their names.
const firstStart = "first start"

// FirstStart returns the actor for the pages that the one-time code of the first start opens. Nobody is logged in there, but a restore
// has checked the passwords of accounts, so it names them.
func FirstStart(accounts ...string) model.Actor {
	actor := model.Actor{Kind: model.ByConsole, Name: firstStart}
	if len(accounts) == 0 {
		return actor
	}

	actor.Name = text.And(accounts) + " at " + firstStart
	if actor.Validate() != nil { // the names are too long
		actor.Name = Plural(len(accounts), "account") + " at " + firstStart
	}
	return actor
}

// IsFirstStart reports whether an actor is a result of FirstStart.
func IsFirstStart(a model.Actor) bool {
	return a.Kind == model.ByConsole && strings.HasSuffix(a.Name, firstStart)
}
