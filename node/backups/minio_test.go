package backups

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// TestMinIO uses a real S3 server on loopback, with Object Lock, a region and temporary credentials.
func TestMinIO(t *testing.T) {
	program := os.Getenv("KEYFERRY_MINIO")
	if program == "" {
		t.Skip("make test-s3 runs this: MinIO is not in Debian")
	}

	const region = "eu-central-1"
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	address := ln.Addr().String()
	password := rand.Text()
	check(t, ln.Close())
	server := exec.CommandContext(t.Context(), program, "server", "--quiet", "--address", address, t.TempDir())
	server.Env = []string{
		"HOME=" + t.TempDir(), "MINIO_ROOT_USER=admin", "MINIO_ROOT_PASSWORD=" + password, "MINIO_SITE_REGION=" + region, "MINIO_BROWSER=off", "MINIO_UPDATE=off",
	}
	server.Stderr = t.Output()
	check(t, server.Start())
	t.Cleanup(func() { server.Wait() })
	admin, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4("admin", password, ""), Region: region, MaxRetries: 1})
	check(t, err)
	await.Until(t, time.Minute, "MinIO starts", func() bool {
		return admin.MakeBucket(t.Context(), "plain", minio.MakeBucketOptions{Region: region}) == nil
	})

	mode := minio.Compliance
	days := uint(1)
	unit := minio.Days
	check(t, admin.MakeBucket(t.Context(), "locked", minio.MakeBucketOptions{Region: region, ObjectLocking: true}),
		admin.SetObjectLockConfig(t.Context(), "locked", &mode, &days, &unit))

	// target has temporary credentials with these permissions, in a profile between two others.
	target := func(path string, actions ...string) DestinationConfig {
		session, err := credentials.NewSTSAssumeRole("http://"+address, credentials.STSAssumeRoleOptions{AccessKey: "admin", SecretKey: password, Location: region,
			Policy: `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": ["` + strings.Join(actions, `", "`) +
				`"], "Resource": ["arn:aws:s3:::*"]}]}`})
		check(t, err)
		v, err := session.GetWithContext(nil)
		check(t, err)
		return DestinationConfig{S3: "http://" + address + path, Region: region, Profile: "backups", CredentialsFile: secret(t, fmt.Sprintf(
			"[default]\naws_access_key_id = unknown\naws_secret_access_key = wrong-secret\n[backups]\naws_access_key_id = %s\n"+
				"aws_secret_access_key = %s\naws_session_token = %s\n"+
				"[mistyped]\naws_access_key_id = admin\naws_secret_access_key = wrong-secret\n", v.AccessKeyID, v.SecretAccessKey, v.SessionToken))}
	}

	_, m := fixture(t)
	b := bytes.Repeat([]byte("backup\n"), 3<<20)
	for _, c := range []struct {
		s     DestinationConfig
		keeps bool
	}{{target("/plain", "s3:*"), false}, {target("/plain/least/rights", mayPut, mayGet, mayList), true}, {target("/locked/pki", "s3:*"), true}} {
		p := newPlace(t, c.s)
		if left := passes(t, p); (left != "") != c.keeps {
			t.Errorf("%s: the test has left %q", p, left)
		}
		stores(t, p, b, m)
	}

	if got, _, err := admin.GetObjectRetention(t.Context(), "locked", "pki/"+m.FileName(), ""); err != nil || *got != mode {
		t.Errorf("the backup is not locked: %v", err)
	}

	failsAt(t, newPlace(t, target("/plain", mayGet, mayList)), "write", mayPut)
	failsAt(t, newPlace(t, target("/plain", mayPut, mayGet)), "list", mayList)
	failsAt(t, newPlace(t, target("/plain", mayPut, mayList)), "read back", mayGet)
	failsAt(t, newPlace(t, target("/absent", "s3:*")), "connect", "create the bucket absent")

	s := target("/plain", "s3:*")
	for says, change := range map[string]func(*DestinationConfig){
		`set region = "eu-central-1"`: func(s *DestinationConfig) { s.Region = "" },
		"check the access key ID":     func(s *DestinationConfig) { s.Profile = "" },
		"check the secret access key": func(s *DestinationConfig) { s.Profile = "mistyped" },
		"does not use TLS":            func(s *DestinationConfig) { s.S3 = strings.Replace(s.S3, "http:", "https:", 1) },
	} {
		wrong := s
		change(&wrong)
		failsAt(t, newPlace(t, wrong), "connect", says)
	}

	check(t, server.Process.Kill())
	server.Wait()
	failsAt(t, newPlace(t, s), "connect", "refuses the connection")
}
