package explore

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// Both actions remove what they have added: the record knows the files of one destination, and a restore loses the secrets.
var outboundActions = []action{
	{name: "try-destination", weight: 1, takes: aNode, ops: "PutDestination RemoveDestination", run: tryDestination},
	{name: "try-recipient", weight: 1, takes: aNode, ops: "PutRecipient RemoveRecipient", run: tryRecipient},
}

func tryDestination(w *world.World, t world.Target) error {
	if err := os.MkdirAll(w.Share(), 0o700); err != nil {
		return err
	}
	if _, err := w.Change(t.M, "destination.set", "", "backup", "destinations", "create", "share", w.Share(), "--replace"); err != nil {
		return err
	}
	tested := worksEverywhere(w, "backup", "test", "share")
	_, err := w.Change(t.M, "destination.remove", "", "backup", "destinations", "remove", "share")
	return errors.Join(tested, err)
}

func tryRecipient(w *world.World, t world.Target) error {
	hook := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/secret" {
			out.WriteHeader(http.StatusNotFound)
		}
	}))
	defer hook.Close()
	if _, err := w.Change(t.M, "recipient.set", hook.URL+"/secret", "notifications", "recipients", "create", "hook", "--kind", "json", "--replace"); err != nil {
		return err
	}
	tested := worksEverywhere(w, "notifications", "test", "hook")
	_, err := w.Change(t.M, "recipient.remove", "", "notifications", "recipients", "remove", "hook")
	return errors.Join(tested, err)
}

// worksEverywhere waits until a test passes on each running node.
func worksEverywhere(w *world.World, test ...string) error {
	return w.Eventually(func() error {
		for _, m := range w.Running() {
			if _, err := w.Run(m, "", test...); err != nil {
				return w.Broken(world.OutboundFails, "%s: %v", m.Name, err)
			}
		}
		return nil
	})
}
