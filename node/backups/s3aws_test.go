package backups

import (
	"errors"
	"net/url"
	"strings"
	"testing"
	"time"
)

// TestAddressesAndRegions looks at signed URLs, and connects to nothing.
func TestAddressesAndRegions(t *testing.T) {
	keys := secret(t, "aws_access_key_id = ID\naws_secret_access_key = SECRET\n")
	for _, c := range []struct{ host, bucket, region, wantHost, wantRegion string }{
		{"s3.eu-west-1.amazonaws.com", "pki", "", "pki.s3.eu-west-1.amazonaws.com", "eu-west-1"},
		{"s3.eu-west-1.amazonaws.com:443", "pki", "eu-west-1", "pki.s3.eu-west-1.amazonaws.com", "eu-west-1"},
		{"s3.eu-west-1.amazonaws.com", "pki.example", "", "s3.eu-west-1.amazonaws.com", "eu-west-1"},
		{"s3.dualstack.eu-west-1.amazonaws.com", "pki", "", "pki.s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1"},
		{"s3.dualstack.eu-west-1.amazonaws.com", "pki.example", "", "s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1"},
		{"s3-eu-west-1.amazonaws.com", "pki", "", "pki.s3-eu-west-1.amazonaws.com", "eu-west-1"},
		{"s3.xx-future-9.amazonaws.com", "pki", "", "pki.s3.xx-future-9.amazonaws.com", "xx-future-9"},
		{"s3-fips.us-gov-west-1.amazonaws.com", "pki", "", "pki.s3-fips.us-gov-west-1.amazonaws.com", "us-gov-west-1"},
		{"s3.cn-north-1.amazonaws.com.cn", "pki", "", "pki.s3.cn-north-1.amazonaws.com.cn", "cn-north-1"},
		{"bucket.vpce-1a.s3.eu-west-1.vpce.amazonaws.com", "pki", "", "pki.bucket.vpce-1a.s3.eu-west-1.vpce.amazonaws.com", "eu-west-1"},
		{"s3-accelerate.amazonaws.com", "pki", "eu-west-1", "pki.s3-accelerate.amazonaws.com", "eu-west-1"},
		{"s3.amazonaws.com", "pki", "", "pki.s3.amazonaws.com", "us-east-1"},
		{"s3.amazonaws.com", "pki", "eu-west-1", "pki.s3.eu-west-1.amazonaws.com", "eu-west-1"},
		{"store.example:9000", "pki", "", "store.example:9000", "us-east-1"},
		{"store.example", "pki", "basement", "store.example", "basement"},
	} {
		s, err := newStore(DestinationConfig{S3: "https://" + c.host + "/" + c.bucket, Region: c.region, CredentialsFile: keys})
		check(t, err)
		client, err := s.client()
		check(t, err)
		u, err := client.PresignedGetObject(t.Context(), s.bucket, "file", time.Minute, nil)
		check(t, err)
		if scope := u.Query().Get("X-Amz-Credential"); u.Host != c.wantHost || !strings.Contains(scope, "/"+c.wantRegion+"/") {
			t.Errorf("%+v: goes to %s as %s", c, u.Host, scope)
		}
		failure := s.cause(t.Context(), mayGet, &url.Error{URL: u.String(), Err: errors.New("cut")})
		if !strings.Contains(failure.Error(), " "+c.wantHost+" ") {
			t.Errorf("%+v: the error names another host: %v", c, failure)
		}
	}

	two := DestinationConfig{S3: "https://s3.eu-west-1.amazonaws.com/pki", Region: "us-east-2", CredentialsFile: keys}
	check(t, two.Check()) // the node still starts
	if err := two.CheckFiles(); err == nil || !strings.Contains(err.Error(), "in the region eu-west-1, but") {
		t.Errorf("two regions: %v", err)
	}
}
