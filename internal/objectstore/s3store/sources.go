package s3store

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Source fetches keys. It may block.
type Source func() (Keys, error)

func retrieve(p credentials.Provider) (Keys, error) {
	v, err := p.RetrieveWithCredContext(nil)
	return Keys{Access: v.AccessKeyID, Secret: v.SecretAccessKey, Token: v.SessionToken, Expires: v.Expiration}, err
}

// FromEnvironment is the Source that reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN.
func FromEnvironment() (Keys, error) {
	keys, err := retrieve(&credentials.EnvAWS{})
	if !keys.usable() {
		err = errors.New("AWS_ACCESS_KEY_ID or AWS_SECRET_ACCESS_KEY is not set")
	}
	return keys, err
}

// FromFile reads a profile of an AWS credentials file, and runs its credential_process if it has one.
func FromFile(file, profile string) Source {
	return func() (Keys, error) {
		keys, err := retrieve(&credentials.FileAWSCredentials{Filename: file, Profile: profile})
		switch err.(type) {
		case *fs.PathError:
			return keys, err
		case interface{ ExitCode() int }:
			return keys, fmt.Errorf("credential_process of %s: %w", file, err)
		}
		if err != nil || keys.Access == "" { // the parser's error would quote a line of the file
			return keys, fmt.Errorf("%s is malformed, or has no profile %q with keys or a working credential_process with arguments", file, profile)
		}
		return keys, nil
	}
}

// FromWebIdentity exchanges an OpenID Connect token for the keys of a role, at the STS server with the URL endpoint.
func FromWebIdentity(endpoint, role string, roots *x509.CertPool, loadToken func() (string, error)) Source {
	client := newSourceClient(newHTTPTransport(roots))
	return func() (Keys, error) {
		token, err := loadToken()
		if err != nil {
			return Keys{}, err
		}
		keys, err := retrieve(&credentials.STSWebIdentity{
			Client:              client,
			STSEndpoint:         endpoint,
			RoleARN:             role,
			GetWebIDTokenExpiry: func() (*credentials.WebIdentityToken, error) { return &credentials.WebIdentityToken{Token: token}, nil },
		})
		if err != nil {
			err = fmt.Errorf("web identity at %s: %.300s", endpoint, redact(err.Error(), token))
		}
		return keys, err
	}
}

// FromInstanceRole asks the metadata service of an EC2 instance or, if the AWS_CONTAINER_CREDENTIALS variables are set,
// that of an ECS task or EKS pod. An empty endpoint stands for the service's usual URL.
func FromInstanceRole(endpoint string, roots *x509.CertPool) Source {
	direct := newHTTPTransport(roots)
	direct.Proxy = nil // a proxy would return the role of its own machine
	client := newSourceClient(direct)
	return func() (Keys, error) {
		keys, err := retrieve(&credentials.IAM{Client: client, Endpoint: endpoint})
		if err != nil {
			err = fmt.Errorf("instance role: %w", err)
		}
		return keys, err
	}
}

// newSourceClient follows no redirect, which would pass a token to a server that the configuration does not name.
func newSourceClient(t *http.Transport) *http.Client {
	t.DisableKeepAlives = true
	return &http.Client{
		Transport:     t,
		Timeout:       fetchTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
