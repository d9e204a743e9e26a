package apps

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/httpclient"
	"github.com/keyferry/keyferry/internal/retry"
)

const rolloutPoll = time.Second

// maxAnswer limits the size of a response from Kubernetes.
const maxAnswer = 4 << 20

// A workload is a Kubernetes object to restart, named "cluster:namespace/kind/name".
type workload struct {
	client *http.Client
	url    string
	token  string
	kind   string
}

// rollOut replaces the pods of a workload, as "kubectl rollout restart" does, and waits until they are ready.
func (a *Apps) rollOut(ctx context.Context, target string) error {
	w, err := a.workload(target)
	if err != nil {
		return err
	}
	if err := w.restart(ctx, time.Now()); err != nil {
		return fmt.Errorf("Kubernetes did not restart %s: %w", target, err)
	}

	why := "" // the rollout is not done, as last reported
	for {
		r, err := w.status(ctx)
		if err != nil && ctx.Err() != nil && why != "" { // the time has ended during a request
			break
		}
		if err != nil {
			return fmt.Errorf("Kubernetes does not report the state of the rollout of %s: %w", target, err)
		}

		var done bool
		done, why = r.done(w.kind)
		if done {
			return nil
		}
		if r.stuck() {
			return fmt.Errorf("the rollout of %s makes no progress: %s", target, why)
		}
		if retry.Sleep(ctx, rolloutPoll) != nil {
			break
		}
	}
	return fmt.Errorf("the rollout of %s was started, but did not finish in time: %s", target, why)
}

func (a *Apps) workload(target string) (*workload, error) {
	name, rest, _ := strings.Cut(target, ":")
	parts := strings.Split(rest, "/")
	list := a.targets().Kubernetes
	i := slices.IndexFunc(list, func(k KubernetesConfig) bool { return k.Name == name })
	if i < 0 || len(parts) != 3 {
		return nil, fmt.Errorf("the configuration of node %s has no [[kubernetes]] %q", a.h.Name(), name)
	}
	cfg := list[i]
	token, err := files.ReadSecretLine(cfg.TokenFile, files.AllowPublic)
	if err != nil {
		return nil, fmt.Errorf("the token for Kubernetes %s: %w", name, err)
	}
	client, err := httpclient.Client(cfg.CAFile, identity.Authorities)
	if err != nil {
		return nil, err
	}
	path := "/apis/apps/v1/namespaces/" + url.PathEscape(parts[0]) + "/" + parts[1] + "s/" + url.PathEscape(parts[2])
	return &workload{client: client, url: strings.TrimRight(cfg.Server, "/") + path, token: token, kind: parts[1]}, nil
}

// restart changes the annotation that kubectl changes. Its value is new, so the pods are too.
func (w *workload) restart(ctx context.Context, now time.Time) error {
	patch := fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{"kubectl.kubernetes.io/restartedAt":%q}}}}}`, now.UTC().Format(time.RFC3339Nano))
	_, err := w.request(ctx, http.MethodPatch, "application/strategic-merge-patch+json", patch)
	return err
}

func (w *workload) status(ctx context.Context) (*rollout, error) {
	b, err := w.request(ctx, http.MethodGet, "", "")
	if err != nil {
		return nil, err
	}
	var r rollout
	return &r, json.Unmarshal(b, &r)
}

func (w *workload) request(ctx context.Context, method, contentType, body string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, w.url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+w.token)
	req.Header.Set("Accept", "application/json")
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	resp, err := w.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		var status struct{ Message string } // meta/v1 Status
		if json.Unmarshal(b, &status) == nil && status.Message != "" {
			return nil, fmt.Errorf("%s: %s", resp.Status, status.Message)
		}
		return nil, errors.New(resp.Status)
	}
	return b, nil
}

// rollout holds the status of a Deployment, StatefulSet or DaemonSet (Kubernetes API apps/v1).
type rollout struct {
	Metadata struct {
		Generation int64 `json:"generation"`
	} `json:"metadata"`
	Spec struct {
		Replicas       *int `json:"replicas"`
		UpdateStrategy struct {
			Type string `json:"type"`
		} `json:"updateStrategy"`
	} `json:"spec"`
	Status struct {
		ObservedGeneration int64  `json:"observedGeneration"`
		Replicas           int    `json:"replicas"`
		UpdatedReplicas    int    `json:"updatedReplicas"`
		AvailableReplicas  int    `json:"availableReplicas"`
		ReadyReplicas      int    `json:"readyReplicas"`
		CurrentRevision    string `json:"currentRevision"`
		UpdateRevision     string `json:"updateRevision"`
		Desired            int    `json:"desiredNumberScheduled"`
		Updated            int    `json:"updatedNumberScheduled"`
		Available          int    `json:"numberAvailable"`
		Conditions         []struct {
			Type    string `json:"type"`
			Reason  string `json:"reason"`
			Message string `json:"message"`
		} `json:"conditions"`
	} `json:"status"`
}

// done reports whether all pods are new and ready, by the rules of "kubectl rollout status", and otherwise why not.
func (r *rollout) done(kind string) (bool, string) {
	s := &r.Status
	if s.ObservedGeneration < r.Metadata.Generation {
		return false, "Kubernetes has not started it"
	}
	want := 1
	if r.Spec.Replicas != nil {
		want = *r.Spec.Replicas
	}
	updated, ready := s.UpdatedReplicas, s.AvailableReplicas
	old := s.Replicas > s.UpdatedReplicas
	switch kind {
	case "statefulset":
		ready = s.ReadyReplicas
		old = s.CurrentRevision != s.UpdateRevision
	case "daemonset":
		want, updated, ready, old = s.Desired, s.Updated, s.Available, false
	}
	if r.Spec.UpdateStrategy.Type == "OnDelete" {
		return false, "its update strategy is OnDelete, so Kubernetes waits until somebody deletes the old pods"
	}
	if updated < want || ready < want {
		return false, fmt.Sprintf("of %d pods, %d are new and %d ready", want, updated, ready)
	}
	return !old, "old pods are still running"
}

// stuck reports whether Kubernetes itself has given up.
func (r *rollout) stuck() bool {
	for _, c := range r.Status.Conditions {
		if c.Type == "Progressing" && c.Reason == "ProgressDeadlineExceeded" {
			return r.Status.ObservedGeneration >= r.Metadata.Generation
		}
	}
	return r.Spec.UpdateStrategy.Type == "OnDelete"
}
