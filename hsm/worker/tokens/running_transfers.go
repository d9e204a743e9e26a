// This file keeps the exports and imports that are in progress. Each lasts for several operations, which name it by a number.

package tokens

// A RunningTransfer is an export or import in progress. Its token decides on the profile of its operations.
type RunningTransfer interface {
	TokenSerial() string
}

// AddTransfer keeps a transfer, and returns its number.
func (w *Worker) AddTransfer(tr RunningTransfer) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastTransfer++
	w.transfers[w.lastTransfer] = tr
	return w.lastTransfer
}

// FindTransfer returns the transfer with a number, or nil.
func (w *Worker) FindTransfer(number uint64) RunningTransfer {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.transfers[number]
}

// TakeTransfer is like FindTransfer, but also forgets the transfer.
func (w *Worker) TakeTransfer(number uint64) RunningTransfer {
	w.mu.Lock()
	defer w.mu.Unlock()
	tr := w.transfers[number]
	delete(w.transfers, number)
	return tr
}
