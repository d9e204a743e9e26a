package base

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
)

// A jobDaemon stands in for a node that runs jobs. Each node refuses its first call with the error that it has in refusals.
type jobDaemon struct {
	mu       sync.Mutex
	refusals map[string]api.Error
	jobs     []string // the nodes of each
	last     acts.Job
}

func (d *jobDaemon) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if r.Method == http.MethodPost {
		var q api.StartJobRequest
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil || r.URL.Path != api.Prefix+api.StartJob.Path {
			http.Error(w, "this is no job", http.StatusBadRequest)
			return
		}
		d.run(q.Calls)
	}
	acts.Respond(w, http.StatusOK, d.last)
}

func (d *jobDaemon) run(calls []api.NodeCall) {
	d.last = acts.Job{ID: "j", State: acts.JobDone}
	halted := false
	for _, call := range calls {
		turn := acts.Turn{Node: call.Node, Result: "skipped"}
		refusal, refuses := d.refusals[call.Node]
		switch {
		case halted:
		case refuses:
			delete(d.refusals, call.Node)
			halted = refusal.Code != api.Offline
			turn.Result = "refused"
			turn.Status = http.StatusConflict
			turn.Answer, _ = json.Marshal(api.ErrorResponse{Error: refusal})
		default:
			turn.Result = "done"
			turn.Status = http.StatusOK
			turn.Answer, _ = json.Marshal(slots.View{Node: call.Node})
		}
		d.last.Turns = append(d.last.Turns, turn)
	}
	d.jobs = append(d.jobs, strings.Join(Each(calls, func(c api.NodeCall) string { return c.Node }), ","))
}

func (d *jobDaemon) client(t *testing.T) *api.Client {
	dir, err := os.MkdirTemp("", "kf") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	socket := filepath.Join(dir, "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}

	server := &http.Server{Handler: d, ReadHeaderTimeout: time.Minute}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return api.NewSocketClient(socket)
}

func TestCommandForSeveralNodesIsAJob(t *testing.T) {
	const a, b, c = "On a:\nbefore\nchanged on a\n", "\nOn b:\nbefore\nchanged on b\n", "\nOn c:\nbefore\nchanged on c\n"
	const bFails = "\nOn b:\nbefore\nError on b: no\n"

	for name, want := range map[string]struct {
		refusal           api.Error // of b
		jobs, output, err string
	}{
		"success":    {jobs: "a,b,c", output: a + b + c},
		"offline":    {refusal: api.Error{Code: api.Offline}, jobs: "a,b,c", output: a + bFails + c, err: "use --node b"},
		"wrong code": {refusal: api.Error{Code: api.Refused}, jobs: "a,b,c", output: a + bFails, err: "was not tried on c"},
		"question":   {refusal: api.Error{Code: api.Refused, Confirm: []string{"sure"}}, jobs: "a,b,c b,c", output: a + b + c},
		"other try":  {refusal: api.Error{Code: api.Changed}, jobs: "a,b,c b c", output: a + b + c},
	} {
		daemon := &jobDaemon{refusals: map[string]api.Error{}}
		if want.refusal.Code != "" {
			want.refusal.Message = "no"
			daemon.refusals["b"] = want.refusal
		}

		var out bytes.Buffer
		app := New(strings.NewReader("the only code\n"), &out, &out, "test")
		app.Node = daemon.client(t)
		err := app.runOnEach("a", []string{"a", "b", "c"}, func() error { return changeCode(t, app) })

		if jobs := strings.Join(daemon.jobs, " "); jobs != want.jobs || out.String() != want.output {
			t.Errorf("%s: the jobs %q, and the output:\n%s", name, jobs, &out)
		}
		if (err == nil) != (want.err == "") || (err != nil && !strings.Contains(err.Error(), want.err)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestErrorOfSeveralNodesIsShownOnce(t *testing.T) {
	noCode := api.Error{Code: api.Refused, Message: "there is no recovery code"}
	daemon := &jobDaemon{refusals: map[string]api.Error{"a": noCode, "b": {Code: api.Refused, Message: "no"}, "c": noCode}}

	var errs bytes.Buffer
	app := New(nil, io.Discard, &errs, "test")
	app.Node = daemon.client(t)
	err := app.runOnEach("a", []string{"a", "b", "c"}, func() error {
		_, err := api.CreateSlot.Call(t.Context(), app.Client(), slots.Request{NewSlot: slots.NewSlot{Label: "ca"}})
		return err
	})

	const want = "Error on a: there is no recovery code\nError on b: no\nError on c: the same as on a\n"
	if err == nil || errs.String() != want {
		t.Errorf("%v:\n%s", err, &errs)
	}
}

// changeCode is a command that calls again after a question, or after a change by somebody else.
func changeCode(t *testing.T, a *App) error {
	code, err := a.Secrets("Code")
	if err != nil {
		return err
	}

	fmt.Fprintln(a.Out, "before")
	q := api.ChangeCodeRequest{SlotRef: api.SlotRef{Slot: "my ca"}, Old: code[0]}
	v, err := api.ChangeCode.Call(t.Context(), a.Client(), q)
	if api.IsQuestion(err) || api.CodeOf(err) == api.Changed {
		v, err = api.ChangeCode.Call(t.Context(), a.Client(), q)
	}
	return a.Say(err, "changed on "+v.Node)
}
