package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/backups"
)

const testDestinationPath = "/backups/test"

func destinationRoutes() []route {
	return []route{{post, testDestinationPath, cluster.MayMakeBackups, testDestination, small}}
}

func testDestination(c *call) error {
	target := c.readForm("test").text("target")
	c.patience(uploadTime)
	trials, err := c.m.Backups.Test(c.Request().Context(), c.actor, target)
	if err != nil {
		return err
	}
	return c.show(trialsPage(trials))
}

func trialsPage(trials []backups.Trial) page {
	return page{Name: "destination", Title: "Test of a destination", Nav: "/backups", Guide: "backup-destinations", Data: trials}
}
