package keyforms

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pubkey"
)

// ObstacleIn is Obstacle for backups and escrow under a protocol: an older node cannot read any package with an ML-DSA key.
func ObstacleIn(k hsm.Key, protocol int) string {
	why := Obstacle(k)
	if why == "" && tooNew(k, protocol) {
		return coverage.ObstacleUpgrade
	}
	return why
}

func tooNew(k hsm.Key, protocol int) bool {
	return protocol < cluster.ProtocolMLDSA && pubkey.IsMLDSA(k.Type)
}

// Formerly maps the fingerprints of ML-DSA keys to those that older versions, which know only their names, give them.
func Formerly(o hsm.Objects) map[string]string {
	type names struct{ id, label string }
	twins := map[names]int{}
	var identified []hsm.Key
	for _, k := range o.Keys {
		switch {
		case k.Class != hsm.PrivateKey || k.NameType() != hsm.NumberedMLDSA:
		case len(k.Public) == 0:
			twins[names{string(k.ID), k.Label}]++ // these keep the first numbers
		default:
			identified = append(identified, k)
		}
	}
	former := make(map[string]string, len(identified))
	for _, k := range identified {
		n := names{string(k.ID), k.Label}
		k.Twin = twins[n]
		twins[n]++
		former[Fingerprint(k)] = Nameprint(k)
	}
	return former
}
