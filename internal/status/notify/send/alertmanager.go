package send

import (
	"time"

	"github.com/keyferry/keyferry/internal/status/notify"
)

// Alertmanager forgets its alerts when it restarts, so they are sent again every minute.
var alertmanagerFormat = format{body: alertmanagerBody, path: "/api/v2/alerts", repeat: time.Minute}

const (
	// alertLife is the lifetime of an alert that is not sent again. It is long, because a cluster that has stopped
	// sending has not solved its problems.
	alertLife = 24 * time.Hour

	// testLife outlasts the usual group_wait, during which Alertmanager sends nothing.
	testLife = 5 * time.Minute
)

// An alert is a postableAlert of Alertmanager's API v2.
type alert struct {
	Labels       alertLabels      `json:"labels"`
	Annotations  alertAnnotations `json:"annotations"`
	StartsAt     time.Time        `json:"startsAt"`
	EndsAt       time.Time        `json:"endsAt"`
	GeneratorURL string           `json:"generatorURL,omitempty"`
}

// alertLabels identify an alert. Nothing that can change while a problem lasts belongs here, or its end would not find it.
type alertLabels struct {
	Name      string `json:"alertname"`
	ID        string `json:"id"`
	Kind      string `json:"kind,omitempty"`
	Cluster   string `json:"cluster,omitempty"`
	Node      string `json:"node,omitempty"`
	Recipient string `json:"recipient"`
}

type alertAnnotations struct {
	Severity    string `json:"severity"`
	Subject     string `json:"subject,omitempty"`
	Summary     string `json:"summary"`
	Description string `json:"description,omitempty"`
}

func alertmanagerBody(recipient string, messages []notify.Message, now time.Time) ([]byte, error) {
	var alerts []alert
	for _, m := range messages {
		a := alert{
			Labels:      alertLabels{Name: "Keyferry", ID: m.ID, Kind: m.Kind, Cluster: m.Cluster, Node: m.Node, Recipient: recipient},
			Annotations: alertAnnotations{Severity: m.Severity, Subject: line(m.Subject, maxText), Summary: line(m.Text, maxText), Description: line(m.Remedy, maxText)},
			StartsAt:    m.Began, EndsAt: m.Ended, GeneratorURL: link(m),
		}
		switch {
		case m.Test:
			a.EndsAt = now.Add(testLife)
		case m.Ended.IsZero():
			a.EndsAt = now.Add(alertLife)
		}
		if a.EndsAt.Before(a.StartsAt) { // the clocks of two nodes differ; Alertmanager would always refuse the alert
			a.StartsAt = a.EndsAt
		}
		alerts = append(alerts, a)
	}
	return encode(alerts)
}
