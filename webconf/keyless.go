package webconf

import (
	"strings"

	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// keylessView is the part of the coverage page about certificates that belong to no key.
type keylessView struct {
	Rows []keylessRow
	More int // that have no row
}

type keylessRow struct {
	keysync.KeylessCertificate
	Places dataRow
}

// maxKeylessRows keeps a large trust store from filling the page.
const maxKeylessRows = 100

func newKeylessView(s *situation.Situation, slot string) keylessView {
	list := keysync.KeylessCertificates(s.State, slot, func(node string) acts.Seen { return s.Seen[node] })
	v := keylessView{More: max(0, len(list)-maxKeylessRows)}
	for _, c := range list[:len(list)-v.More] {
		for node, why := range c.Reasons {
			if !strings.HasPrefix(why, node) { // names stay as they are
				c.Reasons[node] = words.Sentence(why)
			}
		}
		v.Rows = append(v.Rows, keylessRow{c, newDataRow(keysync.DataObject{Nodes: c.Nodes, Reasons: c.Reasons})})
	}
	return v
}
