// Testreport records runs of "go test -json" and sums them up. The Makefile uses it.
//
//	testreport run FILE COMMAND...   run the command, keep its events in FILE, and show packages and failures as they end
//	testreport sum FILE...           list the slowest tests, the skipped ones and the failed ones with their messages, and count them
//
// Both exit with status 1 if anything failed.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
)

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) >= 3 && args[0] == "run":
		err = run(os.Stdout, args[1], exec.Command(args[2], args[3:]...))
	case len(args) >= 2 && args[0] == "sum":
		err = sum(os.Stdout, args[1:])
	default:
		err = errors.New("usage: testreport run FILE COMMAND... | testreport sum FILE")
	}
	if errors.Is(err, errFailed) { // the output has said so
		os.Exit(1)
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
		os.Exit(1)
	}
}

var errFailed = errors.New("tests failed")

func run(out io.Writer, file string, cmd *exec.Cmd) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer f.Close()
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	results, err := read(io.TeeReader(events, f), out)
	events.Close() // after an error, so that the command does not wait for a reader
	return errors.Join(err, cmd.Wait(), verdict(results), f.Close())
}

// sum counts a file that is missing or has no results as a failure: its suite did not run.
func sum(out io.Writer, files []string) error {
	var all []result
	for _, file := range files {
		results, err := readFile(file)
		if err != nil {
			results = append(results, result{id: id{Package: file}, action: fail})
			fmt.Fprintln(out, err)
		}
		all = append(all, results...)
	}
	summarize(out, all)
	return verdict(all)
}

func readFile(file string) ([]result, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	results, err := read(f, io.Discard)
	if err == nil && len(results) == 0 {
		err = fmt.Errorf("%s has no results", file)
	}
	return results, err
}

func verdict(results []result) error {
	for _, r := range results {
		if r.action == fail {
			return errFailed
		}
	}
	return nil
}
