package situation

var listFull = define(Kind{Code: "list_nearly_full", severity: Warn, Plain: true,
	link: link{"/guides/troubleshooting#a-list-is-almost-full", "Show guide"},
	Says: "One of the cluster's lists is almost full."})

// capacityProblems reports the bounded lists that will soon refuse new entries.
func (v *Situation) capacityProblems() (list []Problem) {
	for _, c := range v.State.Capacities() {
		if !c.NearlyFull() {
			continue
		}
		owner := "The cluster"
		if c.Slot != "" {
			owner = "Slot " + c.Slot
		}
		p := listFull.problem("", c.Slot, c.Name).withText("%s has %d %s, and can have %d.", owner, c.Used, c.Name, c.Limit).addRemedy("%s", c.WayOut)
		if c.Used >= c.Limit {
			p.Severity = Bad
		}
		list = append(list, p)
	}

	return list
}
