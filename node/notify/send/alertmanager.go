package send

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/httpclient"
	"github.com/keyferry/keyferry/node/notify"
)

const (
	alertmanagerFormat = "alertmanager"
	alertName          = "Keyferry"

	// alertRepeat is the interval at which alerts are sent again, because Alertmanager forgets them when it restarts.
	alertRepeat = time.Minute

	// alertLife is the lifetime of an alert that is not sent again. It is long, because a cluster that has stopped
	// sending has not solved its problems.
	alertLife = 24 * time.Hour

	// testLife outlasts the usual group_wait, during which Alertmanager sends nothing.
	testLife = 5 * time.Minute

	// endMargin is how far an end lies in the past at least. Alertmanager merges an end that is in its future with the alert
	// that it has, and keeps the later of the two.
	endMargin = time.Minute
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

// An alertmanager is the webhook of one Alertmanager.
type alertmanager struct {
	*webhook
	alike []Target // see Target.alike
}

func (a alertmanager) send(ctx context.Context, messages []notify.Message) error {
	e, err := a.open()
	if err != nil {
		return err
	}

	label, replaced := a.label(ctx)
	obsolete := a.obsolete(ctx, e, messages, label, replaced)
	post := func(serverTime time.Time) (time.Time, error) {
		body, err := encode(alerts(messages, label, obsolete, time.Now(), serverTime))
		if err != nil {
			return time.Time{}, err
		}
		return httpclient.PostDated(ctx, e.client, e.api("alerts", nil), a.header(e.secrets, body), body)
	}

	serverTime, err := post(time.Now())
	if err == nil && time.Since(serverTime).Abs() > endMargin/2 { // it has read the times by another clock
		_, err = post(serverTime)
	}
	if err != nil {
		return a.interrupted(err, 0)
	}
	return nil
}

// api returns the address of a resource of Alertmanager. The configured URL may already name that of the alerts.
func (e endpoint) api(resource string, query url.Values) string {
	u := *e.url
	u.Path = strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/api/v2/alerts") + "/api/v2/" + resource
	u.RawQuery = strings.Trim(u.RawQuery+"&"+query.Encode(), "&")
	return u.String()
}

// alerts returns the alerts for the messages, and the ends of the obsolete ones. What has ended is in the past, and what lasts ends
// in the future, by both clocks.
func alerts(messages []notify.Message, label string, obsolete []alert, clocks ...time.Time) (list []alert) {
	past := slices.MinFunc(clocks, time.Time.Compare).Add(-endMargin)
	now := slices.MaxFunc(clocks, time.Time.Compare)
	add := func(a alert, end time.Time) {
		a.EndsAt = end
		if end.Before(a.StartsAt) { // Alertmanager would refuse the alert
			a.StartsAt = end
		}
		list = append(list, a)
	}

	for _, m := range messages {
		a := alert{
			Labels:      alertLabels{Name: alertName, ID: m.ID, Kind: m.Kind, Cluster: m.Cluster, Node: m.Node, Recipient: label},
			Annotations: alertAnnotations{Severity: m.Severity, Subject: line(m.Subject, maxText), Summary: line(m.Text, maxText), Description: line(m.Remedy, maxText)},
			StartsAt:    m.Began, GeneratorURL: link(m),
		}

		switch {
		case m.Test:
			add(a, now.Add(testLife))
		case m.Ended.IsZero():
			add(a, now.Add(alertLife))
		case m.Ended.Before(past):
			add(a, m.Ended)
		default:
			add(a, past)
		}
	}

	for _, a := range obsolete {
		add(a, past)
	}
	return list
}
