package tierstore

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"os"
	"strings"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/objectstore/s3store"
)

// credentialsOf returns the fixed keys, or the one source of keys, that a tier block names. It contacts no server.
func credentialsOf(t config.Tier, roots *x509.CertPool) (keys s3store.Keys, source s3store.Source, err error) {
	switch t.Credentials {
	case "environment":
		if keys, err = s3store.FromEnvironment(); err != nil {
			err = credentialsProblem(t, err.Error(), "set both variables for this process")
		}
	case "file":
		source = s3store.FromFile(t.CredentialsFile, cmp.Or(t.Profile, "default"))
	case "web-identity":
		source, err = webIdentity(t, roots)
	case "instance-role":
		source, err = instanceRole(t, roots)
	default:
		keys, err = loadKeys(t)
		if t.SessionTokenFile != "" { // something renews these files
			source = func() (s3store.Keys, error) { return loadKeys(t) }
		}
	}
	if speaksAWS := t.Credentials == "web-identity" || t.Credentials == "instance-role"; speaksAWS && err == nil && stsEndpoint(t) == t.Endpoint {
		source = outsideAWS(source)
	}
	return keys, source, err
}

// outsideAWS explains the failures of a source that uses the protocols of AWS for another store.
func outsideAWS(source s3store.Source) s3store.Source {
	return func() (s3store.Keys, error) {
		keys, err := source()
		if err != nil {
			err = fmt.Errorf("%w; this source uses the protocols of AWS, so with OSS, COS or Google Cloud Storage, use key files", err)
		}
		return keys, err
	}
}

func loadKeys(t config.Tier) (keys s3store.Keys, err error) {
	if keys.Access, keys.Secret, err = t.LoadKeys(); err == nil {
		keys.Token, err = t.LoadSessionToken()
	}
	return keys, err
}

func webIdentity(t config.Tier, roots *x509.CertPool) (s3store.Source, error) {
	file := cmp.Or(t.WebIdentityTokenFile, os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"))
	if file == "" {
		return nil, credentialsProblem(t, "there is no token file", "set web_identity_token_file, or the variable AWS_WEB_IDENTITY_TOKEN_FILE")
	}
	return s3store.FromWebIdentity(stsEndpoint(t), cmp.Or(t.RoleARN, os.Getenv("AWS_ROLE_ARN")), roots, func() (string, error) {
		token, err := config.ReadFile(file)
		return strings.TrimSpace(config.PlainText(token)), err
	}), nil
}

// stsEndpoint returns where a web identity token is sent. That is AWS only if the bucket is there; MinIO and Ceph serve
// STS at their S3 endpoint.
func stsEndpoint(t config.Tier) string {
	endpoint := t.Endpoint
	for _, domain := range []string{".amazonaws.com", ".amazonaws.com.cn"} {
		if strings.HasSuffix(strings.TrimSuffix(strings.TrimSuffix(t.Endpoint, "/"), ":443"), domain) {
			endpoint = "https://sts." + t.Region + domain
		}
	}
	return cmp.Or(t.CredentialsEndpoint, endpoint)
}

func instanceRole(t config.Tier, roots *x509.CertPool) (s3store.Source, error) {
	inContainer := os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != ""
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "": // minio-go would use that source instead
		return nil, credentialsProblem(t, "AWS_WEB_IDENTITY_TOKEN_FILE is set", `unset it, or use credentials = "web-identity"`)
	case t.CredentialsEndpoint == "" && !inContainer && strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return nil, credentialsProblem(t, "AWS_EC2_METADATA_DISABLED is set", "unset it, or use other credentials")
	}
	return s3store.FromInstanceRole(strings.TrimSuffix(t.CredentialsEndpoint, "/"), roots), nil
}

func credentialsProblem(t config.Tier, but, hint string) error {
	return config.Problems{{Key: "tier.credentials", Message: "tier credentials is " + t.Credentials + ", but " + but, Hint: hint}}
}
