package s3store

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/raftmq/raftmq/internal/objectstore"
)

// attemptsMax is small, because the callers have their own loops that outlast an outage.
const attemptsMax = 4

// retry calls request until it succeeds, fails in a way that another attempt cannot change, or has failed attemptsMax
// times.
func (s *Store) retry(ctx context.Context, request func() error) error {
	var failure error
	for attempt := 1; ctx.Err() == nil; attempt++ {
		if err := s.keys.ensure(ctx); err != nil {
			return err
		}
		err := request()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			break
		}

		failure = s.explain(err)
		isFinal := errors.Is(failure, objectstore.ErrNotFound) || errors.Is(failure, objectstore.ErrExists) ||
			errors.Is(failure, objectstore.ErrMisconfigured) || errors.Is(failure, objectstore.ErrUnreadable)
		if isFinal || attempt == attemptsMax {
			return failure
		}

		pause := s.backoff << (attempt - 1)
		select {
		case <-time.After(pause/2 + rand.N(pause/2+1)):
		case <-ctx.Done():
		}
	}

	if failure != nil {
		return fmt.Errorf("%w; before that: %v", ctx.Err(), failure)
	}
	return ctx.Err()
}

// explain turns an error of minio-go into one of package objectstore, or into a text that names the cause.
func (s *Store) explain(err error) error {
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		err = s.explainResponse(response)
		if response.Code == "AccessDenied" || strings.HasPrefix(response.Code, "KMS") || response.StatusCode == http.StatusInternalServerError {
			err = objectstore.SuspectError{Err: err}
		}
		return err
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, badXML := errors.AsType[*xml.SyntaxError](err)
	switch {
	case untrusted:
		return fmt.Errorf("%w: the certificate of %s is not accepted; check the endpoint and ca_file (%v)", objectstore.ErrMisconfigured, s.endpoint, err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w: %s does not use TLS; check the endpoint", objectstore.ErrMisconfigured, s.endpoint)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the response of %s is truncated", s.endpoint)
	case badXML:
		return fmt.Errorf("the response of %s is truncated, or does not come from an S3 server (%v)", s.endpoint, err)
	}
	return fmt.Errorf("the request to %s failed: %w", s.endpoint, err)
}

func (s *Store) explainResponse(r minio.ErrorResponse) error {
	keys := s.keys.current()
	message := redact(r.Message, keys.Secret, keys.Token)
	detail := fmt.Sprintf("HTTP %d %s: %.200s", r.StatusCode, r.Code, strings.Join(strings.Fields(message), " "))
	misconfigured := func(cause string) error {
		s.keys.renewSoon()
		return fmt.Errorf("%w: %s (%s)", objectstore.ErrMisconfigured, cause, detail)
	}

	switch r.Code {
	case "NoSuchKey":
		return objectstore.ErrNotFound
	case "PreconditionFailed", "FileAlreadyExists": // the second is from OSS and COS
		return objectstore.ErrExists
	case "ConditionalRequestConflict": // says nothing about whether the object exists
		return fmt.Errorf("a concurrent request for the same object was in progress (%s)", detail)
	case "InvalidObjectState":
		return fmt.Errorf("%w; restore it, and remove the lifecycle rule that has moved it (%s)", objectstore.ErrUnreadable, detail)
	case "ExpiredToken", "InvalidToken", "TokenRefreshRequired", "SecurityTokenExpired", "InvalidSecurityToken":
		return misconfigured("the session token is wrong or has expired")
	case "NoSuchBucket":
		return misconfigured(fmt.Sprintf("the bucket %q does not exist at %s", s.bucket, s.endpoint))
	case "InvalidAccessKeyId":
		return misconfigured("the access key is unknown")
	case "SignatureDoesNotMatch":
		return misconfigured("the secret key is wrong")
	case "AccessDenied":
		return misconfigured(fmt.Sprintf("the access key has no permission for this request in the bucket %q", s.bucket))
	case "RequestTimeTooSkewed":
		return misconfigured("the clocks of this machine and of the store differ too much")
	case "AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect", "IllegalLocationConstraintException":
		return misconfigured("the region or the endpoint is wrong; the bucket is in " + cmp.Or(r.Region, "another region"))
	case "SecondLevelDomainForbidden", "PathStyleDomainForbidden": // OSS, COS
		return misconfigured(`the store needs addressing = "virtual-host"`)
	case "PublicEndpointForbidden": // OSS
		return misconfigured("this account may not use the public endpoint; from within the bucket's region, use https://oss-REGION-internal.aliyuncs.com")
	case "NotImplemented":
		return misconfigured("the store lacks a necessary feature, such as conditional writes with If-None-Match")
	case "BadDigest", "InvalidDigest", "XAmzContentSHA256Mismatch":
		return fmt.Errorf("the data was damaged on its way to the store (%s)", detail)
	}

	switch {
	case r.Code == "SlowDown" || r.StatusCode == http.StatusTooManyRequests:
		return fmt.Errorf("%s is throttling requests (%s)", s.endpoint, detail)
	case r.StatusCode == http.StatusUnauthorized || r.StatusCode == http.StatusForbidden:
		return misconfigured("the store refuses the credentials")
	}
	return fmt.Errorf("%s answered with an error (%s)", s.endpoint, detail)
}
