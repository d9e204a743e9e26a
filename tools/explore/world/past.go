package world

// A Snapshot is what the machines and the record were at one time. Each machine has its files in the directory "snapshot".
type Snapshot struct {
	*Record
	Members []*Machine
	Owner   *Machine
	Seats   map[Place]Seat
	Peers   map[*Machine]string
	Working []*Credential

	ListsChanged bool // a person has done something with a revocation list since
}

func (w *World) DiscardSpare() {
	if w.Spare != nil {
		w.Spare.Kill()
		w.Spare = nil
	}
}

// An EarlyCopy is a backup that a person has downloaded and kept, with what the cluster was at that time.
type EarlyCopy struct {
	*Snapshot
	Path string
}

// A StrandedKey is in a file of a history that the real cluster does not continue.
type StrandedKey struct {
	*Key
	File       string
	Code, Card string // what opens the file
}
