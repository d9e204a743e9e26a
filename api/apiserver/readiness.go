package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/status/readiness"
)

func readinessRoutes() []route {
	return []route{
		handle(api.GetReadiness, getReadiness),
		handle(api.AcceptRisk, acceptRisk),
		handle(api.WithdrawRisk, withdrawRisk),
	}
}

func getReadiness(c *call, _ api.None) (readiness.Report, error) {
	return readiness.ReportOf(c.situation()), nil
}

func acceptRisk(c *call, q api.AcceptRiskRequest) (api.None, error) {
	d := readiness.Decision{Item: q.Item, Slot: q.Slot, Reason: q.Reason, Version: q.Version}
	return api.None{}, readiness.Accept(c.ctx, c.m, c.caller(), c.situation(), d)
}

func withdrawRisk(c *call, q api.RiskRef) (api.None, error) {
	return api.None{}, readiness.Withdraw(c.ctx, c.m, c.caller(), q.Item, q.Slot)
}
