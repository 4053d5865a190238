// Package s3store is an object store in a bucket of Amazon S3 or of a compatible server. It is the only package that
// uses minio-go.
//
// # What it is not
//
// It does not discover anything: it contacts only the configured endpoint, through the proxy of HTTPS_PROXY or
// HTTP_PROXY if one is set, and never asks an instance metadata service for credentials. It creates no bucket.
//
// # Flow
//
// s3store.go turns each call into requests of minio.Core. errors.go decides what a failure means and repeats the
// request if that can help. transport.go ends stalled requests, and adapts requests to Amazon S3 and Alibaba Cloud OSS.
//
// # Invariants
//
//  1. A write is one PUT with Content-MD5. Multipart uploads are not used, because minio-go does not apply
//     If-None-Match to all of them.
//  2. Only the S3 error NoSuchKey means that an object is missing. The 404 page of a proxy does not.
//  3. A truncated response is an error, never a short object or a short listing.
//  4. A request fails when no byte has moved for the stall timeout, and is sent at most attemptsMax times.
//  5. No error contains the secret key.
//
// # Concurrency
//
// All methods may be called concurrently.
package s3store
