package metrics

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// The codes with which a node refuses unknown callers, and clients.
var (
	strangerCodes = []p11client.Code{"no_credential", p11client.UnknownClient, p11client.Invalid, p11client.Expired, p11client.Suspended,
		p11client.Throttled, p11client.NotMember, p11client.Unavailable}
	clientCodes = []p11client.Code{"slot_denied", "ambiguous_key", p11client.UnknownClient, p11client.Invalid, p11client.Expired, p11client.Suspended,
		p11client.WrongPIN, p11client.RightDenied, p11client.KeyDenied, p11client.UseDenied, p11client.KeyUnusable, p11client.BadCiphertext,
		p11client.NoKey, p11client.SlotClosed, p11client.Busy, p11client.Throttled, p11client.Unsupported, p11client.Unavailable}
)

// measureClients also reports the counters that are still zero, because rate() misses what the first sample of a series has counted.
func measureClients(clients map[string]model.Client, signed map[string]int, refused map[signing.Refused]int, put Sink) {
	for client, n := range signed {
		put(counterSigned, float64(n), client)
	}

	for r, n := range refused {
		put(counterRefused, float64(n), r.Client, r.Code)
	}

	putZeros := func(client string, codes []p11client.Code) {
		for _, code := range codes {
			if _, counted := refused[signing.Refused{Client: client, Code: string(code)}]; !counted {
				put(counterRefused, 0, client, string(code))
			}
		}
	}

	putZeros("", strangerCodes)
	for client := range clients {
		if _, counted := signed[client]; !counted {
			put(counterSigned, 0, client)
		}
		putZeros(client, clientCodes)
	}
}
