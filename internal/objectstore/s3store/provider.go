package s3store

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// The values of Options.Provider.
const (
	providerS3  = "s3"  // Amazon S3, and servers that follow it
	providerOSS = "oss" // Alibaba Cloud
	providerCOS = "cos" // Tencent Cloud
	providerGCS = "gcs" // Google Cloud
)

// providerOf returns the provider that an endpoint belongs to, or "" if its name does not tell.
func providerOf(endpoint *url.URL) string {
	in := func(domain string) bool { return strings.HasSuffix(endpoint.Hostname(), "."+domain) }
	switch {
	case s3utils.IsAmazonEndpoint(*endpoint):
		return providerS3
	case s3utils.IsAliyunOSSEndpoint(*endpoint):
		return providerOSS
	case in("myqcloud.com"), in("tencentcos.cn"):
		return providerCOS
	case in("googleapis.com"):
		return providerGCS
	}
	return ""
}

func bucketLookup(addressing string, endpoint *url.URL) minio.BucketLookupType {
	switch {
	case addressing == "path":
		return minio.BucketLookupPath
	case addressing == "virtual-host", providerOf(endpoint) == providerCOS: // COS refuses paths for buckets made since 2024
		return minio.BucketLookupDNS
	}
	return minio.BucketLookupAuto
}

// adapt changes a request for the store's provider, and signs it again.
func (t *transport) adapt(request *http.Request) *http.Request {
	h := request.Header
	switch {
	case t.awsHost != "": // minio-go replaces the endpoint with one from its table of regions, and with us-east-1 for a newer region
		request.Host = t.awsHost
		if strings.HasPrefix(request.URL.Host, t.bucket+".") {
			request.Host = t.bucket + "." + t.awsHost
		}
		request.URL.Host = request.Host
	case h.Get("If-None-Match") == "" || t.provider == providerS3:
		return request
	case t.provider == providerGCS:
		h.Del("If-None-Match")
		h.Set("X-Goog-If-Generation-Match", "0")
		signForGoogle(request, t.keys.current())
		return request
	case t.provider == providerOSS: // it would answer NotImplemented
		h.Del("If-None-Match")
		h.Set("X-Oss-Forbid-Overwrite", "true")
	case t.provider == providerCOS:
		h.Del("If-None-Match")
		fallthrough
	default: // an unknown server may be COS under another name, and the others ignore this header
		h.Set("X-Cos-Forbid-Overwrite", "true")
	}
	keys := t.keys.current()
	h.Del("X-Amz-Security-Token") // it may belong to the keys before these
	return signer.SignV4(*request, keys.Access, keys.Secret, keys.Token, t.region)
}

// signForGoogle replaces the AWS signature of a PUT with Google's V4 signature. Cloud Storage refuses a request that
// has both x-amz and x-goog headers, and an AWS signature needs the former.
func signForGoogle(request *http.Request, keys Keys) {
	const algorithm = "GOOG4-HMAC-SHA256"
	h := request.Header
	now, payloadSum := h.Get("X-Amz-Date"), h.Get("X-Amz-Content-Sha256")
	h.Set("X-Goog-Date", now)
	h.Set("X-Goog-Content-Sha256", payloadSum)

	var names []string
	for name := range h {
		if strings.HasPrefix(name, "X-Amz-") {
			h.Del(name)
		} else if strings.HasPrefix(name, "X-Goog-") {
			names = append(names, strings.ToLower(name))
		}
	}
	slices.Sort(names)
	signed, headers := "host", "host:"+request.URL.Host+"\n"
	for _, name := range names {
		signed, headers = signed+";"+name, headers+name+":"+h.Get(name)+"\n"
	}

	canonical := strings.Join([]string{request.Method, request.URL.EscapedPath(), "", headers, signed, payloadSum}, "\n")
	day, _, _ := strings.Cut(now, "T")
	scope := day + "/auto/storage/goog4_request"
	toSign := fmt.Sprintf("%s\n%s\n%s\n%x", algorithm, now, scope, sha256.Sum256([]byte(canonical)))

	sum := []byte("GOOG4" + keys.Secret)
	for _, part := range append(strings.Split(scope, "/"), toSign) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	h.Set("Authorization", fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%x", algorithm, keys.Access, scope, signed, sum))
}
