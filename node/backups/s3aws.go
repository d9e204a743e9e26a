// This file handles the regions and host names of Amazon's own S3.

package backups

import (
	"errors"
	"net/url"
	"regexp"
	"strings"

	"github.com/keyferry/keyferry/internal/errs"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const defaultRegion = "us-east-1"

// awsRegion tells regions from other words in their place, as in s3-accelerate.amazonaws.com.
var awsRegion = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-\d+$`)

// regionOf returns the region in an address of AWS, or "".
func regionOf(u *url.URL) string {
	return awsRegion.FindString(s3utils.GetRegionFromURL(url.URL{Host: strings.ToLower(u.Host)}))
}

// keepHost makes the client use the configured host, for which firewalls and proxies are set up. For AWS, minio-go would take one
// from its own table: the dual-stack host of the region, or of us-east-1 if it does not know the region.
func (s *objectStore) keepHost(c *minio.Client) error {
	if named := regionOf(s.url); named != "" && named != s.region {
		return errs.Explain(nil,
			"the address in s3 is in the region %s, but region is %q: use the address of the bucket's region, and remove region", named, s.region)
	}

	host := s.url.Hostname()
	c.SetS3EnableDualstack(strings.Contains(host, "dualstack."))
	switch {
	case host == "s3.amazonaws.com" && s.region != defaultRegion: // the global host does not serve all regions
	case strings.HasPrefix(host, "s3express-"): // the bucket's name decides on the zone
	case strings.Contains(s.bucket, "."): // minio-go would refuse the bucket
	default:
		c.SetS3TransferAccelerate(s.url.Host) // despite its name, it only replaces the host from the table
	}
	return nil
}

// contactedHost returns the host of a failed request. That can be the configured host with the name of the bucket in front.
func (s *objectStore) contactedHost(err error) string {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		if u, err := url.Parse(failed.URL); err == nil && u.Host != "" {
			return u.Host
		}
	}
	return s.url.Host
}
