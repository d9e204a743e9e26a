package webconf

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/certpages"
)

// recordPages are the pages with the records of a key, with a text wherever people or tokens choose one.
func recordPages(now time.Time, text string) []base.Page {
	c := issuing.Certificate{Subject: text, Issuer: text, Serial: "01", From: now, Until: now, SHA256: "0a0b", Hosts: []string{text}, PEM: text, Expired: true}
	kept := []issuing.Kept{{Certificate: c, Recorded: now, By: text, Local: true}}
	st := issuing.Status{Slot: "CA", Label: text, Fingerprint: "0a", Chain: []issuing.Certificate{c}, Problem: text, Earlier: kept, Issued: slices.Clone(kept),
		Request: &issuing.PendingRequest{Subject: text, Hosts: []string{text}, Created: now, By: text, PEM: text}}
	return []base.Page{certpages.NewCertifyPage(st, nil, certpages.CAGuide{}, nil, false)}
}
