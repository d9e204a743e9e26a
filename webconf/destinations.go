package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/backups"
)

const testDestinationPath = "/backups/test"

func destinationRoutes() []route {
	return []route{{post, testDestinationPath, cluster.MayMakeBackups, testDestination, small}}
}

func apiDestinationRoutes() []route {
	return []route{{post, v1 + testDestinationPath, cluster.MayMakeBackups, answerTo(apiTestDestination), small}}
}

// A destinationName names a destination of this node. Empty means all of them.
type destinationName struct {
	Target string `json:"target"`
}

func apiTestDestination(c *call, q destinationName) ([]backups.Trial, error) {
	c.patience(uploadTime)
	return c.m.Backups.Test(c.Request().Context(), c.actor, q.Target)
}

func testDestination(c *call) error {
	trials, err := apiTestDestination(c, destinationName{c.readForm("test").text("target")})
	if err != nil {
		return err
	}
	return c.show(trialsPage(trials))
}

func trialsPage(trials []backups.Trial) page {
	return page{Name: "destination", Title: "Test of a destination", Nav: "/backups", Crumbs: []crumb{{"Backups", "/backups"}}, Data: trials}
}

// apiBackupFiles lists the stored backups. A destination that fails is an entry with its error, so that it hides no other.
func apiBackupFiles(c *call) ([]backups.Stored, error) {
	list, _ := c.m.Backups.List(c.Request().Context())
	return list, nil
}
