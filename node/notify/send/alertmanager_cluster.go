package send

import (
	"context"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/httpclient"
	"github.com/keyferry/keyferry/node/notify"
)

// Each member of a cluster of Alertmanagers has its own section, that is, its own [[notify]] table in the configuration file. The label
// "recipient" of an alert is normally the name of that section.
//
// The members recognize each other's notifications by all labels of an alert. If "recipient" differs, each takes the other's alert for a
// new one, and they notify without end. So this file finds the sections for one cluster, and gives them the same label.

// lookupTimeout limits a question to an Alertmanager. Alerts are sent without the answer, too.
const lookupTimeout = 5 * time.Second

// alike returns the sections that may be for the members of t's cluster, t included: those that get the same messages and set no label.
func (t Target) alike(all []Target) []Target {
	return slices.DeleteFunc(slices.Clone(all), func(o Target) bool {
		return o.Format != alertmanagerFormat || t.RecipientLabel+o.RecipientLabel != "" || o.severity() != t.severity() || o.approvals() != t.approvals()
	})
}

// label returns the value of the label "recipient", and the values that it replaces. It keeps no state, so that all nodes agree.
func (a alertmanager) label(ctx context.Context) (label string, replaced []string) {
	switch {
	case a.RecipientLabel != "" && a.RecipientLabel != a.Name:
		return a.RecipientLabel, []string{a.Name}
	case len(a.alike) < 2:
		return a.Name, nil
	}
	names := sameCluster(a.Name, memberships(ctx, a.alike))
	return names[0], names[1:]
}

// A membership is the clusterStatus of Alertmanager's API v2. It is empty if clustering is off.
type membership struct {
	Name  string `json:"name"`
	Peers []peer `json:"peers"` // with the member itself
}

type peer struct {
	Name string `json:"name"`
}

// memberships asks the Alertmanagers of the sections. Those that do not answer count as not clustered.
func memberships(ctx context.Context, sections []Target) map[string]membership {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	var mu sync.Mutex
	var asked sync.WaitGroup
	bySection := map[string]membership{}
	for _, t := range sections {
		asked.Go(func() {
			e, err := (&webhook{Target: t}).open()
			if err != nil {
				return // the deliveries to that section report it
			}
			status, _ := httpclient.Get[struct{ Cluster membership }](ctx, e.client, e.api("status", nil), e.header(e.secrets, nil))
			mu.Lock()
			defer mu.Unlock()
			bySection[t.Name] = status.Cluster
		})
	}

	asked.Wait()
	return bySection
}

// sameCluster returns the sorted names of the sections for the cluster of section own. If two of them are for one member, they exist
// to be routed by their labels, and it returns only own.
func sameCluster(own string, bySection map[string]membership) []string {
	names := []string{own}
	members := []string{bySection[own].Name}
	for name, m := range bySection {
		if name == own || m.Name == "" || !slices.Contains(bySection[own].Peers, peer{m.Name}) {
			continue
		}
		if slices.Contains(members, m.Name) {
			return []string{own}
		}
		names = append(names, name)
		members = append(members, m.Name)
	}

	slices.Sort(names)
	return names
}

// obsolete returns the alerts for these messages that fire under an earlier label, where no end would find them. The label changes
// with an upgrade, with the settings, and while the first member of a cluster is down.
func (a alertmanager) obsolete(ctx context.Context, e endpoint, messages []notify.Message, label string, replaced []string) []alert {
	if len(replaced) == 0 && len(a.alike) < 2 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ours := url.Values{"filter": {`alertname="` + alertName + `"`}}
	firing, _ := httpclient.Get[[]alert](ctx, e.client, e.api("alerts", ours), a.header(e.secrets, nil))
	latest := map[string]notify.Message{}
	for _, m := range messages {
		latest[m.ID] = m
	}

	return slices.DeleteFunc(firing, func(f alert) bool {
		m, sent := latest[f.Labels.ID]
		if !sent || m.Cluster != f.Labels.Cluster || f.Labels.Recipient == label {
			return true
		}
		// Alike sections get the same ends, so it does no harm if the alert is really another one's.
		over := !m.Ended.IsZero() && slices.ContainsFunc(a.alike, func(t Target) bool { return t.Name == f.Labels.Recipient })
		return !over && !slices.Contains(replaced, f.Labels.Recipient)
	})
}
