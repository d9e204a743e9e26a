// Testrun runs test programs for the Makefile, and reports on their results.
//
//	testrun exec PROGRAM [ARGUMENT...]   for go test -exec: prints the processor time, and fails if processes stay
//	testrun report FILE...               compares the times in files of go test -json with .ci/times, and checks the skips
//	testrun record FILE...               writes those times to .ci/times
package main

import (
	"errors"
	"fmt"
	"os"
	"time"
)

// Paths from the root of the checkout.
const (
	timesFile    = ".ci/times"
	skipsFile    = ".ci/skips"
	checkRelease = ".ci/check-release"
)

var errUsage = errors.New("give exec and a test program, or report or record and the results of make test")

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) < 2:
		return errUsage
	case args[0] == "exec":
		return supervise(os.Stdout, args[1:], 20*time.Second)
	case args[0] != "report" && args[0] != "record":
		return errUsage
	}

	r, err := readResults(args[1:])
	if err != nil {
		return err
	}

	table, err := readTimes(timesFile)
	if err != nil {
		return err
	}

	if args[0] == "record" {
		if r.failed {
			return errors.New("the times of a run that has failed are not recorded")
		}
		return os.WriteFile(timesFile, table.with(r.times).encode(), 0o644)
	}

	rules, err := readSkipRules(checkRelease, skipsFile)
	if err != nil {
		return err
	}

	r.times.compare(os.Stdout, table)
	if n := rules.report(os.Stdout, r.skips); n > 0 && os.Getenv("CI") == "true" {
		return fmt.Errorf("no target runs %d of the skipped tests: name a target of %s in the reason, or list the test in %s", n, checkRelease, skipsFile)
	}
	return nil
}
