package explore

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
)

// Both actions remove what they have added: the record knows the files of one destination, and a restore loses the secrets.
var outboundActions = []action{
	{name: "try-destination", weight: 1, takes: aNode, ops: "PutDestination RemoveDestination", run: (*world).tryDestination},
	{name: "try-recipient", weight: 1, takes: aNode, ops: "PutRecipient RemoveRecipient", run: (*world).tryRecipient},
}

// share is the directory that the nodes allow for added destinations.
func (w *world) share() string { return filepath.Join(w.dir, "share") }

func (w *world) tryDestination(t target) error {
	if err := os.MkdirAll(w.share(), 0o700); err != nil {
		return err
	}
	if _, err := w.change(t.m, "destination.set", "", "backup", "destinations", "create", "share", w.share(), "--replace"); err != nil {
		return err
	}
	tested := w.worksEverywhere("backup", "test", "share")
	_, err := w.change(t.m, "destination.remove", "", "backup", "destinations", "remove", "share")
	return errors.Join(tested, err)
}

func (w *world) tryRecipient(t target) error {
	hook := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/secret" {
			out.WriteHeader(http.StatusNotFound)
		}
	}))
	defer hook.Close()
	if _, err := w.change(t.m, "recipient.set", hook.URL+"/secret", "notifications", "recipients", "create", "hook", "--kind", "json", "--replace"); err != nil {
		return err
	}
	tested := w.worksEverywhere("notifications", "test", "hook")
	_, err := w.change(t.m, "recipient.remove", "", "notifications", "recipients", "remove", "hook")
	return errors.Join(tested, err)
}

// worksEverywhere waits until a test passes on each running node.
func (w *world) worksEverywhere(test ...string) error {
	return w.eventually(func() error {
		for _, m := range w.running() {
			if _, err := w.run(m, "", test...); err != nil {
				return w.broken(outboundFails, "%s: %v", m.name, err)
			}
		}
		return nil
	})
}
