package keyforms

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// summaries describes the certificates that have the ID of a key. Its own come first, the one that expires last before the others. A
// placeholder is left out once the key has a real certificate. The second list has their signature algorithms.
func summaries(key hsm.Key, beside []hsm.Certificate) (model.List[model.CertificateSummary], model.List[string]) {
	var list []model.CertificateSummary
	algorithms := map[string]string{} // by SHA-256
	for _, c := range beside {
		if bytes.Equal(c.ID, key.ID) {
			s, algorithm := summary(key, c.DER)
			list = append(list, s)
			algorithms[s.SHA256] = algorithm
		}
	}

	if slices.ContainsFunc(list, func(c model.CertificateSummary) bool { return !c.Placeholder && !c.Foreign && !c.Unreadable }) {
		list = slices.DeleteFunc(list, func(c model.CertificateSummary) bool { return c.Placeholder })
	}

	rank := func(c model.CertificateSummary) int {
		switch {
		case c.Foreign:
			return 2
		case c.Unreadable:
			return 1
		}
		return 0
	}

	slices.SortFunc(list, func(a, b model.CertificateSummary) int {
		return cmp.Or(rank(a)-rank(b), b.Until.Compare(a.Until), cmp.Compare(a.SHA256, b.SHA256))
	})
	list = slices.Compact(list)
	list = list[:min(len(list), model.MaxSummaries)]

	var names []string
	for _, c := range list {
		names = append(names, algorithms[c.SHA256])
	}
	return model.ListOf(list...), model.ListOf(names...)
}

func summary(key hsm.Key, der []byte) (_ model.CertificateSummary, signatureAlgorithm string) {
	c, err := certs.Parse(der)
	if err != nil || !encodable(c.NotBefore) || !encodable(c.NotAfter) {
		return model.CertificateSummary{SHA256: Digest(der), Unreadable: true}, ""
	}

	use, _ := pubkey.UseOfCertificate(der)
	caName := ""
	if c.IsCA() {
		caName = c.Subject.Digest()
	}
	s := model.CertificateSummary{SHA256: Digest(der), Subject: acts.Line(c.Subject.String()), Name: acts.Line(c.Subject.CommonName()),
		Issuer: c.Issuer.Digest(), CAName: caName,
		Serial: text.Clip(c.Serial.Text(16), model.MaxSerial-len("…"), "…"), From: c.NotBefore.UTC(), Until: c.NotAfter.UTC(), CA: c.IsCA(),
		OCSP: use.OCSP, Foreign: len(key.Public) > 0 && parse(der).public != string(key.Public)}

	s.Placeholder = c.IsPlaceholder()
	s.Authority = certs.ShortDigest(c.IssuerKeyID())
	if c.IsCA() {
		s.KeyID = certs.ShortDigest(c.Extensions.KeyID())
	}
	return s, text.Clip(certs.AlgorithmName(c.Algorithm), model.MaxKeyType, "…")
}

// encodable reports whether JSON can hold a time. A time zone in a certificate can move it beyond the year 9999.
func encodable(t time.Time) bool {
	_, err := t.UTC().MarshalText()
	return err == nil
}
