// Package s3store is an object store in a bucket of Amazon S3 or of a compatible server. It is the only package that
// uses minio-go.
//
// # What it is not
//
// It does not discover anything: it contacts only the configured endpoint, through the proxy of HTTPS_PROXY or
// HTTP_PROXY if one is set, and the one [Source] of credentials that it is given. It creates no bucket.
//
// # Flow
//
// s3store.go turns each call into requests of minio.Core. errors.go decides what a failure means and repeats the
// request if that can help. transport.go ends stalled requests. provider.go adapts them to the clouds that differ from
// Amazon S3. keyring.go renews the credentials from one of the sources in sources.go.
//
// # Invariants
//
//  1. A write is one PUT with Content-MD5. Multipart uploads are not used, because minio-go does not apply
//     If-None-Match to all of them.
//  2. Only the S3 error NoSuchKey means that an object is missing. The 404 page of a proxy does not.
//  3. A truncated response is an error, never a short object or a short listing.
//  4. A request fails when no byte has moved for the stall timeout, and is sent at most attemptsMax times.
//  5. No error contains the secret key or a token.
//
// # Concurrency
//
// All methods may be called concurrently.
package s3store
