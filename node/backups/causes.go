// This file turns the errors of disks, networks and S3 stores into messages that tell users what to do.

package backups

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"

	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/minio/minio-go/v7"
)

// A DestinationError says which destinations have failed, and why. Its text is for the user.
type DestinationError struct{ error }

func (e DestinationError) Unwrap() error { return e.error }

// notStored combines the results of storing a backup at each of the targets. It returns nil if all have it.
func notStored(targets []*target, failures []error) error {
	var stored, failed []string
	for i, t := range targets {
		if failures[i] == nil {
			stored = append(stored, t.Name)
		} else {
			failed = append(failed, fmt.Sprintf("not stored in %s: %s", t.Name, acts.Line(failures[i].Error())))
		}
	}

	if failed == nil {
		return nil
	}

	text := "the backup was "
	if stored != nil {
		text += "stored in " + strings.Join(stored, ", ") + ", but "
	}
	return DestinationError{errs.Explain(errors.Join(failures...), "%s%s", text, strings.Join(failed, "; and it was "))}
}

func existsError(where string) error {
	return errs.Explain(fs.ErrExist, "%s exists already, and backups replace nothing: create the backup again, which gives it a new name", where)
}

func notFoundError(name string) error {
	return errs.Explain(fs.ErrNotExist, "there is no file %s: \"keyferry backup list\" shows the stored backups", name)
}

// unreadableError explains why the file that a setting names cannot be read.
func unreadableError(setting string, err error) error {
	return errs.Explain(nil, "%v: check %s, and that the user of the daemon may read that file", err, setting)
}

// networkCause explains a failed connection to host.
func networkCause(ctx context.Context, host string, err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}

	why := context.Cause(ctx)
	timeout, _ := errors.AsType[net.Error](err)
	switch {
	case why != nil && !errors.Is(why, context.DeadlineExceeded):
		return why
	case is[*net.DNSError](err):
		return errs.Explain(err, "the name of %s cannot be resolved: check the address and the DNS settings of the node", host)
	case why != nil, timeout != nil && timeout.Timeout():
		return errs.Explain(err, "%s does not answer: check the server, the network and firewalls", host)
	case errors.Is(err, syscall.ECONNREFUSED):
		return errs.Explain(err, "%s refuses the connection: check the address and port, and that the server is running", host)
	case is[x509.UnknownAuthorityError](err):
		return errs.Explain(err,
			"the certificate of %s is from an unknown issuer: add that issuer as a CA certificate, or set ca_file in the configuration file", host)
	case is[*tls.CertificateVerificationError](err):
		return fmt.Errorf("the certificate of %s is not valid (%w): check the address, the certificate and the clock of the node", host, errors.Unwrap(err))
	case is[tls.RecordHeaderError](err), errors.Is(err, http.ErrSchemeMismatch):
		return errs.Explain(err, "%s does not use TLS: check the port, or turn on TLS on the server", host)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		// Err is not wrapped, because callers could take a wrapped EOF for the normal end of a file.
		return fmt.Errorf("%s closed the connection: check the network and the log of the server", host)
	}

	return fmt.Errorf("the connection to %s failed (%w): check the network and the log of the server", host, err)
}

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// diskCause explains an error of the file system in the directory dir.
func diskCause(dir string, err error) error {
	var advice string
	switch {
	case err == nil, is[errs.Explained](err), is[readBackError](err), errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, fs.ErrPermission):
		advice = "let the user of the daemon read and write " + dir
	case errors.Is(err, syscall.EROFS):
		advice = "mount " + dir + " for writing"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		advice = "free some space in " + dir
	case errors.Is(err, syscall.ESTALE):
		advice = "mount the share again"
	default:
		advice = "check the disk that " + dir + " is on"
	}

	return errs.Explain(err, "%v: %s", err, advice)
}

// cause explains an error of the store. right is the S3 permission that the request needed.
func (s *objectStore) cause(ctx context.Context, right string, err error) error {
	if err == nil || is[errs.Explained](err) {
		return err
	}

	r, answered := errors.AsType[minio.ErrorResponse](err)
	if !answered {
		return networkCause(ctx, s.contactedHost(err), err)
	}

	advice := "check the address in s3, and the log of the store"
	switch {
	case r.Region != "" && r.Region != s.region:
		advice = fmt.Sprintf("set region = %q, and use the address of that region in s3", acts.Clipped(r.Region))
	case r.Code == "AuthorizationHeaderMalformed", r.Code == "InvalidRegion", r.Code == "PermanentRedirect", r.StatusCode/100 == 3:
		advice = fmt.Sprintf("check that the bucket is in the region %s and at this address, or change region and s3", s.region)
	case r.Code == "InvalidAccessKeyId":
		advice = "check the access key ID (aws_access_key_id); temporary credentials also need aws_session_token"
	case r.Code == "SignatureDoesNotMatch":
		advice = "check the secret access key (aws_secret_access_key)"
	case r.Code == "ExpiredToken", r.Code == "InvalidToken", r.Code == "InvalidTokenId", r.Code == "TokenRefreshRequired":
		advice = "write current credentials with their aws_session_token to " + s.credentials
	case r.Code == "RequestTimeTooSkewed":
		advice = "correct the clock of the node or of the store"
	case r.Code == "NoSuchBucket":
		advice = "create the bucket " + s.bucket + ", or correct its name in s3"
	case r.StatusCode == http.StatusInsufficientStorage, r.Code == "QuotaExceeded", r.Code == "XMinioAdminBucketQuotaExceeded":
		advice = "free some space in the store, or raise its quota"
	case r.StatusCode == http.StatusForbidden:
		advice = "give the access key the permission " + right + " for the bucket " + s.bucket
	case r.StatusCode >= 500 && r.StatusCode != http.StatusNotImplemented:
		advice = "try again later, and check the log of the store"
	}

	return errs.Explain(err, "the S3 store answers %s: %s", describeS3Error(r), advice)
}

// describeS3Error formats the code of an S3 error with the store's reason, unless that is a whole web page.
func describeS3Error(r minio.ErrorResponse) string {
	code := acts.Clipped(acts.Line(r.Code))
	if code == "" {
		code = http.StatusText(r.StatusCode)
	}
	reason := strings.TrimRight(acts.Line(r.Message), ". ")
	if reason == "" || reason == code || strings.Contains(reason, "</") {
		return code
	}
	return code + " (" + acts.Clip(reason, 160) + ")"
}
