package audit

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// ArchivePath is where nodes ask each other for a file by its name, or with startName for their first entry.
const ArchivePath = "/node/v1/audit/"

const (
	startName    = "start"
	askTimeout   = 5 * time.Second
	fetchTimeout = 2 * time.Minute
)

// A start is the first entry that a node expects to have; 0 if it does not know yet.
type start struct {
	From uint64 `json:"from"`
}

// Serve answers GET on ArchivePath+"{name}". Any member may ask, as it gets the whole audit log anyway.
func (a *Archive) Serve(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	p := a.published.Load()
	if name == startName {
		acts.Respond(w, http.StatusOK, start{p.from})
		return
	}
	if i := slices.IndexFunc(p.files, func(f File) bool { return f.Name == name }); i >= 0 {
		if content, err := a.Read(p.files[i]); err == nil {
			w.Write(content)
			return
		}
	}
	http.Error(w, "this node has no such audit file", http.StatusNotFound)
}

// others returns the other members that answer, and how many there are in all.
func (a *Archive) others(s *state.State) (answering []string, all int) {
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if name == a.h.Name() {
			continue
		}
		all++
		if a.peers.Answers(name) {
			answering = append(answering, name)
		}
	}
	return answering, all
}

// findStart determines which entries a new archive is expected to have. A node that joins expects what any other node does.
// One that was restored expects all.
func (a *Archive) findStart(ctx context.Context, s *state.State) {
	if a.index.From != 0 {
		return
	}

	var starts []uint64
	switch answering, all := a.others(s); {
	case a.upgraded || s.Audit[0].Seq == 1:
		starts = []uint64{s.Audit[0].Seq}
	case all == 0:
		starts = []uint64{1}
	default:
		for _, node := range answering {
			if from := a.startOf(ctx, node); from != 0 {
				starts = append(starts, from)
			}
		}
		if len(starts) == 0 || (len(starts) < all && !a.searchedLongEnough()) {
			return
		}
	}

	if a.index.From, a.upgraded = slices.Min(starts), false; a.index.From > 1 {
		a.index.Earlier = EarlierNotKept
	}
}

func (a *Archive) searchedLongEnough() bool {
	return !a.searching.IsZero() && time.Since(a.searching) >= searchTime
}

// startOf returns the start of another node, or 0.
func (a *Archive) startOf(ctx context.Context, node string) uint64 {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var answer start
	if err := a.peers.Get(ctx, node, ArchivePath+startName, func(r io.Reader) error {
		return json.NewDecoder(io.LimitReader(r, acts.MaxQuestion)).Decode(&answer)
	}); err != nil {
		return 0
	}
	return answer.From
}

// fetchFiles extends the chain backwards with files of other nodes. It asks for each by its hash, so no node can supply
// another history. It fails only if it cannot store a file.
func (a *Archive) fetchFiles(ctx context.Context, s *state.State, thorough bool) error {
	from := a.index.From
	if thorough && a.index.Earlier != EarlierRemoved {
		from = 1
	}
	for c := a.index.chain(s); c.first > max(from, 1); c = a.index.chain(s) {
		if found, err := a.fetchBefore(ctx, s, c); !found {
			return err
		}
	}
	return nil
}

// fetchBefore gets the file before a chain from the first node that has it.
func (a *Archive) fetchBefore(ctx context.Context, s *state.State, c chain) (found bool, err error) {
	name := a.nameOf(c.first-1, c.before)
	answering, _ := a.others(s)
	for _, node := range answering {
		content, err := a.download(ctx, node, name)
		if err != nil {
			a.h.Log.Debug("another node has not sent an audit file", "node", node, "file", name, "error", err)
			continue
		}

		f, err := a.inspect(s, content)
		if err != nil || f.Hash != c.before {
			a.h.Log.Warn("another node has sent a wrong audit file", "node", node, "file", name, "error", err)
			continue
		}
		if err := a.add(f, content); err != nil {
			return false, fmt.Errorf("%s not in a file: %w", EntriesAre(f.First, f.Last), err)
		}
		a.h.Log.Info("got an audit file from another node", "node", node, "file", name)
		return f.Last+1 == c.first, nil
	}

	return false, nil
}

func (a *Archive) download(ctx context.Context, node, name string) (content []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	err = a.peers.Get(ctx, node, ArchivePath+name, func(r io.Reader) (err error) {
		content, err = readContent(r)
		return err
	})
	return content, err
}
