package base

import (
	"fmt"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// DrillTable prints the result of a drill for each key.
func DrillTable(d syncpkg.Drill, row func(...any)) {
	row("SLOT", "KEY", "FINGERPRINT", "RESULT", "HSM", "")
	for _, k := range d.Keys {
		result := drillWords[k.Result]
		if d.OpenedOnly(k) {
			result = "opened only"
		}
		row(k.Slot, k.Label, fmt.Sprintf("%.16s", k.Fingerprint), result, OrDash(d.TokenOf(k).HSM), k.Error)
	}
}

var drillWords = map[syncpkg.DrillResult]string{syncpkg.Proved: "verified", syncpkg.Unknown: "verified",
	syncpkg.Broken: "cannot be restored", syncpkg.Missing: "not in the backup"}

// ResultTable prints the result of an import for each key.
func ResultTable(keys []syncpkg.KeyResult, row func(...any)) {
	row("KEY", "RESULT", "PROOF", "")
	for _, k := range keys {
		proof := "-"
		if k.Proof != nil {
			proof = k.Proof.Kind
		}
		row(k.Label, k.Result, proof, k.Error)
	}
}

// ReportTable prints the result of an import: its keys, its totals, its receipt, and the applications that it has restarted.
func ReportTable(r *acts.ImportReport, row func(...any)) {
	ResultTable(r.Keys, row)
	row("")
	row("Imported", r.Imported)
	row("Already there", r.There)
	if r.Updated > 0 {
		row("Names or certificates updated", r.Updated)
	}
	row("Conflicts", r.Conflicts)
	row("Failed", r.Failed)
	attributeRow(r, row)
	row("Receipt", map[bool]string{true: "signed and sent to the cluster", false: "signed; the cluster gets it later"}[r.Receipt])
	restartRows(r, row)
}

// RestoredTable is ReportTable for keys from a backup, where no sender waits for a receipt. The log of the job has the totals.
func RestoredTable(r *acts.ImportReport, row func(...any)) {
	ResultTable(r.Keys, row)
	if r.Unkept != "" || len(r.Restarts) > 0 {
		row("")
	}
	attributeRow(r, row)
	restartRows(r, row)
}

func attributeRow(r *acts.ImportReport, row func(...any)) {
	if r.Unkept != "" {
		row("Attributes", "this node "+r.Unkept)
	}
}

func restartRows(r *acts.ImportReport, row func(...any)) {
	for _, x := range r.Restarts {
		row("Application "+x.App, map[bool]string{true: "restarted", false: "not restarted: " + x.Detail}[x.OK])
	}
}
