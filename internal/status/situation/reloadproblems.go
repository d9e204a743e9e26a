package situation

import (
	"fmt"

	"github.com/keyferry/keyferry/internal/status/words"
)

var (
	reloadFailed  = define(Kind{Code: "reload_failed", Says: "{node} could not reload its configuration.", Local: true})
	restartNeeded = define(Kind{Code: "restart_needed", Says: "Changed settings of {node} need a restart.", Plain: true, Local: true})
)

// reloadProblems are differences between the configuration file and the running daemon. After a signal, nobody else reports them. The
// error stays out of the text: it can quote the file, which only root and the daemon may read.
func (v *Situation) reloadProblems() (list []Problem) {
	r := v.Reloaded
	if r.Error != "" {
		list = append(list, Problem{Identity: reloadFailed.of(v.Node, ""), Severity: Warn,
			Text:   fmt.Sprintf("%s could not reload its configuration %s, and keeps its earlier settings.", v.Node, words.Relative(r.Time, v.Now)),
			Remedy: "Run keyferry reload on the node to see the cause, correct it, and run the command again. A restart may fail for the same cause."})
	}
	if len(r.Restart) > 0 {
		list = append(list, Problem{Identity: restartNeeded.of(v.Node, ""), Severity: Info,
			Text:   fmt.Sprintf("Changed settings of %s are not applied until its daemon restarts: %s.", v.Node, words.And(r.Restart)),
			Remedy: "Before a restart, run keyferry serve --check to test them, and keyferry forecast to see what it would close."})
	}
	return list
}
