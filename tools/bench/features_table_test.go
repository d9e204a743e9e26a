package bench

import (
	"bytes"
	"net/url"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
)

// features returns the table. Those that end the daemon come last.
func features() []feature {
	return slices.Concat(readingFeatures(), auditFeatures(), issuingFeatures(), backupFeatures(), keyFeatures(), daemonFeatures())
}

func command(args ...string) action {
	return func(b *testing.B, s *site) { s.run(b, args...) }
}

func asking[Q, A any](op api.Op[Q, A], request Q) action {
	return func(b *testing.B, s *site) { call(b, s, op, request) }
}

func downloading[Q any](op api.Op[Q, api.File], request Q) action {
	return func(b *testing.B, s *site) { fileOf(b, s, op, request) }
}

func page(path string) action {
	return func(b *testing.B, s *site) { s.get(b, path) }
}

// reading returns a feature that shows the answer of one operation.
func reading[Q, A any](name string, cmd action, op api.Op[Q, A], request Q, path string) feature {
	return feature{name: name, command: cmd, api: asking(op, request), page: page(path), floor: encoding(op, request)}
}

// page returns the address of the key's page, or of one below it.
func (k *certifiedKey) page(below string) string {
	return paths.Key(featureSlot, k.fingerprint) + below
}

func readingFeatures() []feature {
	const text = "key-001" // ten keys have it
	shown := api.KeyRef{Slot: featureSlot, Key: issuingKey}

	return []feature{
		reading("status", command("status"), api.GetStatus, api.None{}, "/"),
		reading("readiness", command("readiness"), api.GetReadiness, api.None{}, paths.Readiness),
		reading("keys list", command("keys", "list"), api.ListKeys, api.ListKeysRequest{}, paths.Keys),
		reading("search", command("keys", "list", "--text", text), api.ListKeys, api.ListKeysRequest{Text: text}, "/search?q="+text),
		reading("coverage by nodes", command("keys", "list", "--gaps"), api.ListKeys, api.ListKeysRequest{Show: "gaps"}, paths.KeysByNode),
		reading("coverage by backups", command("backup", "coverage"), api.ListBackupCoverage, api.ListBackupCoverageRequest{}, "/backups"),
		reading("certificates", command("certificates"), api.ListCertificates, api.ListCertificatesRequest{}, "/certificates"),
		{
			name:    "keys show",
			command: command("keys", "show", featureSlot, issuingKey),
			api:     asking(api.GetKey, shown),
			page:    func(b *testing.B, s *site) { s.get(b, s.ca.page("")) },
			floor:   encoding(api.GetKey, shown),
		},
		{
			name:    "keys crl show",
			command: command("keys", "crl", "show", featureSlot, issuingKey),
			api:     asking(api.GetCRL, shown),
			page:    func(b *testing.B, s *site) { s.get(b, s.ca.page("/crl")) },
			floor:   encoding(api.GetCRL, shown),
		},
		{
			name:    "inventory",
			command: command("inventory", "--format", "cyclonedx"),
			api:     downloading(api.DownloadInventoryCycloneDX, api.None{}),
			page:    page("/inventory.cdx.json"),
		},
		{name: "description export", command: command("description", "export")},
		{name: "description diff", command: command("description", "diff", "cluster.toml")},
	}
}

func auditFeatures() []feature {
	const text = "new-001" // ten certificates have it
	filtered := api.ListAuditEntriesRequest{Text: text}

	return []feature{
		reading("audit list", command("audit", "list"), api.ListAuditEntries, api.ListAuditEntriesRequest{}, "/audit"),
		reading("audit list --text", command("audit", "list", "--text", text), api.ListAuditEntries, filtered, "/audit?text="+text),
		{
			name:    "audit export",
			command: command("audit", "export", "--file", "-"),
			api:     downloading(api.ExportAudit, api.ExportAuditRequest{}),
			page:    func(b *testing.B, s *site) { s.post(b, "/audit/export", nil) },
		},
		{name: "audit verify", command: command("audit", "verify", "audit.jsonl", "--owner", "data/owner.pem")},
		{name: "recorded signature", api: func(b *testing.B, s *site) { s.signRecorded(b) }, floor: signFloor},
	}
}

func issuingFeatures() []feature {
	const reason = "superseded"

	return []feature{
		{
			name: "keys sign-request",
			command: func(b *testing.B, s *site) {
				s.write(b, "request.pem", s.newRequest(b))
				s.run(b, "keys", "sign-request", featureSlot, issuingKey, "request.pem", "--purpose", "tls")
			},
			api: func(b *testing.B, s *site) { s.signRequest(b) },
			page: func(b *testing.B, s *site) {
				s.post(b, s.ca.page("/certificate/sign"), url.Values{"request": {string(s.newRequest(b))}, "use": {issuing.ForTLS}})
			},
			floor: issueFloor,
		},
		{
			name: "keys crl revoke",
			command: func(b *testing.B, s *site) {
				s.write(b, "revoked.pem", s.nextIssued())
				s.run(b, "keys", "crl", "revoke", featureSlot, issuingKey, "--file", "revoked.pem", "--reason", reason)
			},
			api: func(b *testing.B, s *site) {
				call(b, s, api.RevokeCertificate, api.RevokeCertificateRequest{KeyRef: s.ca.ref(), File: s.nextIssued(), Reason: reason})
			},
			page: func(b *testing.B, s *site) {
				s.post(b, s.ca.page("/crl/revoke"), url.Values{"text": {string(s.nextIssued())}, "reason": {reason}, "reviewed": {"yes"}})
			},
			floor: listFloor,
		},
		{
			name:    "keys crl sign",
			command: command("keys", "crl", "sign", featureSlot, issuingKey),
			api:     asking(api.SignCRL, api.SignCRLRequest{Slot: featureSlot, Key: issuingKey}),
			page:    func(b *testing.B, s *site) { s.post(b, s.ca.page("/crl/sign"), nil) },
			floor:   listFloor,
		},
	}
}

func backupFeatures() []feature {
	return []feature{
		{
			name:    "backup create",
			command: command("backup", "create", "--file", "-", "--check=false"),
			api:     downloading(api.DownloadBackup, api.None{}),
			page:    func(b *testing.B, s *site) { s.post(b, "/backups/file", nil) },
			floor:   backupFloor,
		},
		{
			name:    "backup drill",
			command: func(b *testing.B, s *site) { s.runWith(b, s.recovery+"\n", "backup", "drill", "backup.tar") },
			api: func(b *testing.B, s *site) {
				call(b, s, api.StartDrill, api.BackupForm{Code: []byte(s.recovery), File: bytes.NewReader(s.backup)})
				s.awaitJobs(b)
			},
			page: func(b *testing.B, s *site) {
				s.upload(b, paths.Drills)
				s.awaitJobs(b)
			},
			floor: drillFloor,
			once:  true,
		},
	}
}

// awaitJobs waits until all jobs have succeeded.
func (s *site) awaitJobs(b *testing.B) {
	for _, job := range call(b, s, api.ListJobs, api.Page{}) {
		for job.State == acts.JobRunning {
			job = call(b, s, api.GetJob, api.GetJobRequest{ID: job.ID, Wait: 30})
		}
		if job.State != acts.JobDone {
			b.Fatalf("the job for %s: %s", job.Object, job.Error)
		}
	}
}

func keyFeatures() []feature {
	return []feature{
		{
			name: "keys export",
			command: func(b *testing.B, s *site) {
				s.run(b, "keys", "export", featureSlot, s.nextExport().label, "--hash", "sha1", "--file", "-", "--base64")
			},
			api: func(b *testing.B, s *site) {
				call(b, s, api.ExportKey, api.ExportKeyRequest{KeyRef: s.nextExport().ref(), Hash: "sha1"})
			},
			page:  func(b *testing.B, s *site) { s.post(b, s.nextExport().page("/export"), url.Values{"hash": {"sha1"}}) },
			floor: exportFloor,
		},
		{
			name:    "keys create",
			command: func(b *testing.B, s *site) { s.run(b, "keys", "create", featureSlot, s.newName()) },
			api: func(b *testing.B, s *site) {
				call(b, s, api.CreateKey, api.CreateKeyRequest{Slot: featureSlot, Type: "ec-p256", Label: s.newName()})
			},
			page: func(b *testing.B, s *site) {
				s.post(b, "/slots/"+featureSlot+"/new-key", url.Values{"type": {"ec-p256"}, "label": {s.newName()}, "certificate": {"yes"}})
			},
			floor: createFloor,
		},
		{
			name:    "keys rename",
			command: func(b *testing.B, s *site) { s.run(b, "keys", "rename", featureSlot, s.nextKey().label, s.newName()) },
			api: func(b *testing.B, s *site) {
				call(b, s, api.RenameKey, api.RenameKeyRequest{KeyRef: s.nextKey().ref(), Label: s.newName()})
			},
			page: func(b *testing.B, s *site) {
				s.post(b, s.nextKey().page("/rename"), url.Values{"label": {s.newName()}})
			},
			floor: renameFloor,
		},
		{
			name:    "keys certify",
			command: func(b *testing.B, s *site) { s.run(b, "keys", "certify", featureSlot, s.nextKey().label, "--replace") },
			api: func(b *testing.B, s *site) {
				key := s.nextKey()
				renewal := issuing.CertifyRequest{IssuerSlot: featureSlot, IssuerKey: s.ca.fingerprint, Replaces: key.certificateHash()}
				call(b, s, api.CreateCertificate, api.NewCertificateOrder(key.ref(), renewal))
			},
			page: func(b *testing.B, s *site) {
				key := s.nextKey()
				s.post(b, key.page("/certificate"), url.Values{"signer": {s.ca.fingerprint}, "replaces": {key.certificateHash()}})
			},
			floor: certifyFloor,
		},
		{
			name: "keys destroy",
			command: destroying(func(b *testing.B, s *site, key *certifiedKey) {
				s.run(b, "keys", "destroy", featureSlot, key.label, "--confirm", key.label)
			}),
			api: destroying(func(b *testing.B, s *site, key *certifiedKey) {
				call(b, s, api.DestroyKey, api.DestroyKeyRequest{KeyRef: key.ref(), Label: key.label})
			}),
			page: destroying(func(b *testing.B, s *site, key *certifiedKey) {
				s.post(b, key.page("/destroy"), url.Values{"name": {key.label}})
			}),
			floor: destroyFloor,
		},
	}
}

// destroying orders the destruction of a key, and waits until the node has carried it out.
func destroying(order func(b *testing.B, s *site, key *certifiedKey)) action {
	return func(b *testing.B, s *site) {
		key := s.nextKey()
		order(b, s, key)
		await.Until(b, time.Minute, "the key is gone", func() bool {
			s.whenQuiet(b)
			return len(call(b, s, api.ListKeys, api.ListKeysRequest{Text: key.label})) == 0
		})
	}
}

func daemonFeatures() []feature {
	return []feature{
		{name: "start of the daemon", command: restart, floor: startFloor},
		{name: "cluster restore", command: restoreCluster, floor: restoreFloor, once: true},
	}
}

// restart stops the daemon, starts it, and waits until it has listed its token.
func restart(b *testing.B, s *site) {
	s.stop(b)
	s.serve(b)
	await.Until(b, time.Minute, "the node reads its token", func() bool {
		s.whenQuiet(b)
		_, err := api.GetCertificate.Call(b.Context(), s.socket, s.ca.ref())
		return err == nil
	})
}

// restoreCluster loses the node with its HSM, and restores both from the backup.
func restoreCluster(b *testing.B, s *site) {
	s.stop(b)
	check(b, os.RemoveAll(s.path("data")))
	check(b, os.RemoveAll(s.path("tokens")))
	check(b, os.Mkdir(s.path("tokens"), 0o700))
	s.serve(b)

	s.write(b, "code", []byte(code))
	s.runWith(b, s.recovery+"\n"+featurePassword+"\n", "cluster", "restore", "backup.tar", "--yes", "--as", s.admin.User, "--code-file", featureSlot+"=code")
	s.awaitKeys(b, s.size+1)
}
