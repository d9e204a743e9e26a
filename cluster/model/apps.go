package model

import (
	"regexp"
	"slices"
	"time"
)

// An App is a program that uses slots. Keyferry can restart it when its keys change, and give it their codes.
type App struct {
	Name     string         `json:"name"`
	Slots    []string       `json:"slots"`             // labels of the slots that it uses
	Nodes    []string       `json:"nodes"`             // the nodes on which it runs; all if empty
	After    []string       `json:"after,omitempty"`   // applications that must be running before it is restarted
	Restart  Restart        `json:"restart"`           // how it is restarted when its keys change
	Delivery Delivery       `json:"delivery,omitzero"` // how it gets the codes of its slots
	Version  uint64         `json:"version,omitempty"` // increases with each change of its settings; see cluster/rules/replaces.go
	Runs     map[string]Run `json:"runs,omitempty"`    // the last restart, by node

	Turns map[string]Turn `json:"turns,omitempty"` // restarts that are due or under way, by node
}

// On tells whether the application runs on a node.
func (a App) On(node string) bool { return len(a.Nodes) == 0 || slices.Contains(a.Nodes, node) }

func (a *App) ValidateAfter() error {
	if len(a.After) > MaxAfter {
		return Errorf(Invalid, "application %q starts after %d others; at most %d are allowed", a.Name, len(a.After), MaxAfter)
	}
	for i, name := range a.After {
		if err := CheckName("name of the application before it", name); err != nil {
			return err
		}
		if name == a.Name {
			return Errorf(Invalid, "application %q cannot start after itself", name)
		}
		if slices.Contains(a.After[:i], name) {
			return Errorf(Invalid, "application %q names %q twice", a.Name, name)
		}
	}
	return nil
}

// Restart is how a node restarts an application.
type Restart struct {
	Kind string `json:"kind"` // RestartNone, RestartCommand, RestartSystemd, RestartKubernetes or RestartWebhook
	// Target names something that root put on the node: the file name of a command in the node's restart directory, a systemd unit,
	// a workload as "cluster:namespace/kind/name", or an address that the node's configuration knows by a name. It is never a path,
	// a command line or a URL.
	Target string `json:"target,omitempty"`
}

// Ways to restart an application.
const (
	RestartNone       = "none"
	RestartCommand    = "command"
	RestartSystemd    = "systemd"
	RestartKubernetes = "kubernetes" // target: "cluster:namespace/kind/name"
	RestartWebhook    = "webhook"
)

var (
	commandPattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}$`)
	unitPattern    = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.:@-]{0,127}$`)
	// A namespace is a DNS label, the name of a workload a DNS subdomain (Kubernetes, "Object Names and IDs").
	kubernetesPattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?:[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?/(deployment|statefulset|daemonset)/[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$`)
)

func (r Restart) Validate() error {
	switch r.Kind {
	case RestartCommand:
		return About("target", CheckMatch("restart command", r.Target, commandPattern,
			"use the name of a file in the restart directory: letters, digits, underscores, dots and hyphens, not starting with a dot or hyphen"))
	case RestartSystemd:
		return About("target", CheckMatch("systemd unit", r.Target, unitPattern,
			"use letters, digits and _.:@-, not starting with a dot or hyphen"))
	case RestartKubernetes:
		return About("target", CheckMatch("Kubernetes workload", r.Target, kubernetesPattern,
			"use CLUSTER:NAMESPACE/KIND/NAME, where CLUSTER is a name in the node's configuration and KIND is deployment, statefulset or daemonset"))
	case RestartWebhook:
		return About("target", CheckMatch("webhook", r.Target, namePattern,
			"use the name of a [[webhook]] in the node's configuration: letters a-z, digits and hyphens"))
	}
	if r.Target != "" {
		return Errorf(Invalid, "a restart of the kind %q takes no target", Clip(r.Kind))
	}
	return CheckOneOf("kind of restart", r.Kind, RestartNone, RestartCommand, RestartSystemd, RestartKubernetes, RestartWebhook)
}

// Run is the result of restarting an application on one node.
type Run struct {
	Time   time.Time `json:"time"`
	OK     bool      `json:"ok"`
	Detail string    `json:"detail,omitempty" isolation:"message"` // why it failed
	Reason string    `json:"reason,omitempty"`                     // why it was restarted
	Did    string    `json:"did,omitempty"`                        // what was tried, such as "systemd unit ejbca.service"
	Took   int       `json:"took,omitempty"`                       // milliseconds
	Try    int       `json:"try,omitempty"`                        // the number of the attempt, from 1; 0 if there was none
	Tries  int       `json:"tries,omitempty"`                      // the maximum number of attempts
}
