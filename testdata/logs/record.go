//go:build ignore

// Record writes the logs of a new release, from the entries of earlier logs. Run it in the source of that release: see README.md.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

const hashLength = 12

// protocolField matches the protocol in the record of a node.
var protocolField = regexp.MustCompile(`"protocol":\d+`)

type line struct {
	Index    uint64          `json:"index"`
	State    string          `json:"state"`
	Audit    string          `json:"audit"`
	Entry    json.RawMessage `json:"entry,omitempty"`
	Snapshot string          `json:"snapshot,omitempty"`
}

// A position is a state, and the index of the line that has led to it.
type position struct {
	state *state.State
	index uint64
}

func main() {
	after := flag.Uint64("upgrade-after", 0, "keep the entries up to this `index` in their protocol, and upgrade the nodes then")
	flag.Parse()

	positions := []position{{state: new(state.State)}} // by index of the input
	for in := json.NewDecoder(os.Stdin); in.More(); {
		var l line
		check(in.Decode(&l))
		positions = positions[:l.Index]
		at := positions[l.Index-1]

		switch {
		case l.Snapshot != "":
			restored, err := state.ReadSnapshot(strings.NewReader(l.Snapshot))
			check(err)
			at = write(position{restored, at.index + 1}, l)
		case l.Index <= *after:
			at = apply(at, l.Entry)
		default:
			entry := protocolField.ReplaceAll(l.Entry, fmt.Appendf(nil, `"protocol":%d`, model.Protocol))
			at = apply(upgrade(at, entry), entry)
		}

		positions = append(positions, at)
	}
}

// upgrade has each older node report the protocol of this release, at the time of the next entry.
func upgrade(at position, next []byte) position {
	e, err := commands.DecodeLogEntry(next)
	check(err)

	for _, name := range slices.Sorted(maps.Keys(at.state.Nodes)) {
		node := at.state.Nodes[name]
		if node.Protocol == model.Protocol {
			continue
		}

		node.Protocol = model.Protocol
		meta := model.Meta{Time: e.Meta.Time, Node: name, Actor: model.Actor{Kind: model.ByNode, Name: name}}
		entry, err := commands.EncodeLogEntry(&commands.SetNode{Node: node}, meta)
		check(err)
		at = apply(at, entry)
	}

	return at
}

func apply(at position, entry []byte) position {
	e, err := commands.DecodeLogEntry(entry)
	check(err)

	next, _ := fsm.Next(at.state, at.index+1, e) // a refusal is a result like any other
	return write(position{next, at.index + 1}, line{Entry: entry})
}

func write(at position, l line) position {
	l.Index = at.index
	l.State = at.state.Hash()[:hashLength]
	l.Audit = at.state.Audit[len(at.state.Audit)-1].Hash[:hashLength]

	out := json.NewEncoder(os.Stdout)
	out.SetEscapeHTML(false)
	check(out.Encode(l))
	return at
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
