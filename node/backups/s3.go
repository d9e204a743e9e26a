// This file stores backups in an S3-compatible object store.

package backups

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/identity"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// An objectStore is a bucket in an S3-compatible object store.
type objectStore struct {
	url            *url.URL
	bucket, prefix string
	region         string
	credentials    string // the path of the credentials file
	profile        string // the profile in that file
	ca             string // the path of the CA file; if empty, the issuers that the machine trusts are used
}

// errS3Address does not quote the address, which may have a secret in it.
var errS3Address = errors.New("s3 must be an address such as https://s3.example.com/bucket/keyferry, without a password or a query")

func newStore(s DestinationConfig) (*objectStore, error) {
	u, err := url.Parse(s.S3)
	if err != nil {
		return nil, errS3Address
	}

	bucket, prefix, _ := strings.Cut(strings.Trim(u.Path, "/"), "/")
	switch {
	case u.Scheme != "https" && u.Scheme != "http", u.Host == "", bucket == "", u.User != nil, u.RawQuery != "":
		return nil, errS3Address
	case u.Scheme == "http" && !net.ParseIP(u.Hostname()).IsLoopback():
		return nil, errors.New("s3 must begin with https://, unless its host is a loopback address such as 127.0.0.1; the name localhost does not count")
	case !path.IsAbs(s.CredentialsFile):
		return nil, errors.New("credentials_file must be the absolute path of a file with the access key of the S3 store")
	case s.CAFile != "" && !path.IsAbs(s.CAFile):
		return nil, errors.New("ca_file must be an absolute path")
	}

	return &objectStore{url: u, bucket: bucket, prefix: prefix, region: cmp.Or(s.Region, regionOf(u), defaultRegion),
		credentials: s.CredentialsFile, profile: s.Profile, ca: s.CAFile}, nil
}

func (s *objectStore) String() string { return s.url.String() }

func (s *objectStore) key(name string) string { return path.Join(s.prefix, name) }

// client returns a client for the store. It reads the credentials and CA files each time, so that they can be replaced without a
// restart.
func (s *objectStore) client() (*minio.Client, error) {
	p, err := readProfile(s.credentials, s.profile)
	if err != nil {
		return nil, err
	}

	t := &http.Transport{DialContext: (&net.Dialer{Timeout: 30 * time.Second}).DialContext, TLSHandshakeTimeout: 30 * time.Second,
		IdleConnTimeout: time.Minute, DisableCompression: true,
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}}
	if s.ca != "" {
		if t.TLSClientConfig.RootCAs, err = identity.Authorities(s.ca); is[*fs.PathError](err) {
			return nil, unreadableError("ca_file", err)
		} else if err != nil {
			return nil, fmt.Errorf("%w; set ca_file to a file with the issuer of the store's certificate", err)
		}
	}

	creds := credentials.NewStaticV4(p.id, p.secret, p.token)
	c, err := minio.New(s.url.Host, &minio.Options{Creds: creds, Secure: s.url.Scheme == "https", Region: s.region, Transport: t, MaxRetries: 3})
	if err != nil {
		return nil, fmt.Errorf("%w: correct the address in s3", err)
	}
	return c, s.keepHost(c)
}

// The permissions that requests need.
const (
	mayList = "s3:ListBucket"
	mayGet  = "s3:GetObject"
	mayPut  = "s3:PutObject"
)

// reach checks that the store answers.
func (s *objectStore) reach(ctx context.Context) error {
	_, err := s.find(ctx, testPrefix+"connection")
	if r, _ := errors.AsType[minio.ErrorResponse](err); r.Code == "AccessDenied" { // the store is there; a later step names the permission
		return nil
	}
	return err
}

func (s *objectStore) Put(ctx context.Context, from io.ReaderAt, size int64, m backup.Manifest) error {
	return s.store(ctx, m.FileName(), from, size)
}

func (s *objectStore) store(ctx context.Context, name string, from io.ReaderAt, size int64) error {
	c, err := s.client()
	if err != nil {
		return err
	}

	sendCtx, moved, end := withStallTimeout(ctx)
	defer end()
	err = s.upload(sendCtx, c, name, uploadReader{io.NewSectionReader(from, 0, size), moved}, true)
	if refusesCondition(err) {
		err = s.upload(sendCtx, c, name, uploadReader{io.NewSectionReader(from, 0, size), moved}, false)
	}

	// If an answer was lost, the client has sent the file twice, and the store refuses the second. What is there is compared below.
	if err != nil && minio.ToErrorResponse(err).StatusCode != http.StatusPreconditionFailed {
		return s.cause(sendCtx, mayPut, err)
	}

	in, err := s.open(ctx, name)
	if err != nil {
		return readBackError{err}
	}
	defer in.Close()
	return readBack(in, from, size)
}

// maxSinglePart is the largest upload in one request, which a store keeps atomically.
const maxSinglePart = 5 << 30

// upload creates an object. It always checks first that the name is free, since some stores ignore the condition.
func (s *objectStore) upload(ctx context.Context, c *minio.Client, name string, from uploadReader, conditional bool) error {
	if err := s.checkVacant(ctx, c, name); err != nil {
		return err
	}
	// Buckets with Object Lock refuse an upload without a checksum.
	o := minio.PutObjectOptions{ContentType: "application/x-tar", DisableMultipart: from.Size() < maxSinglePart, SendContentMd5: true}
	if conditional {
		o.SetMatchETagExcept("*")
	}
	_, err := c.PutObject(ctx, s.bucket, s.key(name), from, from.Size(), o)
	return err
}

// refusesCondition reports whether a store has refused an upload because it does not know If-None-Match.
func refusesCondition(err error) bool {
	r := minio.ToErrorResponse(err)
	reason := strings.ToLower(r.Message)
	return r.StatusCode == http.StatusNotImplemented || r.Code == "NotImplemented" ||
		(r.StatusCode == http.StatusBadRequest && (strings.Contains(reason, "if-none-match") || strings.Contains(reason, "condition")))
}

// checkVacant returns nil only if the store says that no object has this name.
func (s *objectStore) checkVacant(ctx context.Context, c *minio.Client, name string) error {
	_, err := c.StatObject(ctx, s.bucket, s.key(name), minio.StatObjectOptions{})
	switch status := minio.ToErrorResponse(err).StatusCode; {
	case err == nil:
		return existsError(s.key(name))
	case status == http.StatusNotFound:
		return nil
	case status == 0:
		return err
	}

	// The answer to HEAD has no reason in it, and is 403 for a missing object if the key may list only its prefix.
	found, err := s.find(ctx, name)
	if slices.ContainsFunc(found, func(e entry) bool { return e.name == name }) {
		return existsError(s.key(name))
	}
	return err
}

func (s *objectStore) List(ctx context.Context) ([]File, error) {
	found, err := s.find(ctx, filePrefix)
	return backupsAmong(found), err
}

func (s *objectStore) find(ctx context.Context, prefix string) ([]entry, error) {
	c, err := s.client()
	if err != nil {
		return nil, err
	}

	ctx, moved, end := withStallTimeout(ctx)
	defer end()
	var found []entry
	for o := range c.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.key(prefix)}) {
		if o.Err != nil {
			return nil, s.cause(ctx, mayList, o.Err)
		}
		moved()
		if name := path.Base(o.Key); o.Key == s.key(name) {
			found = append(found, entry{name, o.Size})
		}
	}

	if err := ctx.Err(); err != nil { // a canceled listing ends without an error, and would look complete
		return nil, s.cause(ctx, mayList, err)
	}
	return found, nil
}

func (s *objectStore) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkFileName(name); err != nil {
		return nil, err
	}
	return s.open(ctx, name)
}

func (s *objectStore) open(ctx context.Context, name string) (io.ReadCloser, error) {
	c, err := s.client()
	if err != nil {
		return nil, err
	}

	ctx, moved, end := withStallTimeout(ctx)
	cause := func(err error) error { return s.cause(ctx, mayGet, err) }
	body, _, _, err := minio.Core{Client: c}.GetObject(ctx, s.bucket, s.key(name), minio.GetObjectOptions{})
	if err != nil {
		defer end()
		if minio.ToErrorResponse(err).Code == "NoSuchKey" {
			return nil, notFoundError(name)
		}
		return nil, cause(err)
	}
	return downloadReader{body, moved, cause, func() { body.Close(); end() }}, nil
}

// discard deletes an object, and reports whether it is gone. It removes the object's version: in a bucket with versions, removing the
// name would only hide the object.
func (s *objectStore) discard(ctx context.Context, name string) (gone bool) {
	c, err := s.client()
	if err != nil {
		return false
	}
	o, err := c.StatObject(ctx, s.bucket, s.key(name), minio.StatObjectOptions{})
	if err != nil {
		return minio.ToErrorResponse(err).StatusCode == http.StatusNotFound
	}
	return c.RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{VersionID: o.VersionID}) == nil
}
