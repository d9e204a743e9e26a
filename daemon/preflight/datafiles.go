package preflight

import "github.com/keyferry/keyferry/node/members/datadir"

var resultOf = map[datadir.Grade]Result{datadir.Unchecked: Unchecked, datadir.Mended: Warning, datadir.Repairable: Failed, datadir.Lost: Failed}

// dataFiles inspects the files in the data directory, as the daemon does when it starts.
func (c *checker) dataFiles() {
	const subject = "data files"
	r, err := datadir.Inspect(c.cfg.DataDir)
	if !c.passes(subject, err) {
		return
	}
	for _, f := range r.Findings {
		c.add(subject, resultOf[f.Grade], f.Path+" "+f.Problem, f.Remedy)
	}
	if len(r.Findings) == 0 {
		c.ok(subject, "the databases, the node key, snapshots and packages have no damage")
	}
}
