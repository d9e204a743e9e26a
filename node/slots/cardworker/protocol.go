package cardworker

import (
	"io"

	"github.com/keyferry/keyferry/card/reader"
)

// The daemon sends a request, and the worker replies with the cards that it has found. For an operation, that is one card: only then
// does the daemon send two PINs, and the worker replies again. Requests and replies are lines of JSON.

// Command is the argument that makes the program a worker.
const Command = "card-worker"

// pipeFD is the worker's end of the pipe. Libraries print to the standard descriptors.
const pipeFD = 3

type task string

const (
	doList    task = "list"
	doReaders task = "readers"
	doAnswer  task = "answer"
	doChange  task = "change"
)

type workerRequest struct {
	Do      task
	Module  string
	Readers []string
	Hidden  []string // see Own.Serials
	Card    []byte   // one of its public keys; for doChange, also its ID
	Request string   // for doAnswer
}

type reply struct {
	Cards   []reader.Card
	Readers []string
	Answer  string
	Working bool // a key agreement begins, and another reply follows
	Error   *reader.Error
}

// maxPIN is limited by its one-byte length prefix.
const maxPIN = 255

// writePIN sends the bytes as they are, because an encoder would leave copies in the daemon's memory.
func writePIN(w io.Writer, pin []byte) error {
	if _, err := w.Write([]byte{byte(len(pin))}); err != nil || len(pin) == 0 {
		return err
	}
	_, err := w.Write(pin)
	return err
}

func readPIN(r io.Reader) ([]byte, error) {
	var size [1]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	pin := make([]byte, size[0])
	_, err := io.ReadFull(r, pin)
	return pin, err
}
