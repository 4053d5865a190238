// Package s3 starts a real S3 server for a test: SeaweedFS on loopback, with free ports, static keys and telemetry off.
// Its own tests run the S3 store against it.
//
// The program weed must be in PATH; .ci/run installs it. Without it a test is skipped, or fails if REQUIRE is set. With
// -short it is always skipped.
package s3
