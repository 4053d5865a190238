package tierstore

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/harness"
)

// cloud is a bucket, an STS server and a metadata service on loopback. The bucket accepts the write of an object that
// is named like the request's access key, with that key's session token.
func cloud(t *testing.T) (url string) {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /archive/p/{key}", func(w http.ResponseWriter, r *http.Request) {
		key, signature := r.PathValue("key"), r.Header.Get("Authorization")
		if !strings.Contains(signature, "="+key+"/") || !strings.Contains(signature, "security-token") || r.Header.Get("X-Amz-Security-Token") != key+"-token" {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	mux.HandleFunc("POST /{$}", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("WebIdentityToken") != "hidden-jwt" || r.FormValue("RoleArn") != "role" {
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>no role for hidden-jwt</Message></Error>", http.StatusForbidden)
			return
		}
		fmt.Fprint(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult>
<Credentials><AccessKeyId>sts</AccessKeyId><SecretAccessKey>hidden</SecretAccessKey><SessionToken>sts-token</SessionToken>
<Expiration>2200-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	})
	const keys = `{"Code":"Success","AccessKeyId":"%[1]s","SecretAccessKey":"hidden","Token":"%[1]s-token","Expiration":"2200-01-01T00:00:00Z"}`
	const roles = "GET /latest/meta-data/iam/security-credentials/"
	for pattern, body := range map[string]string{"PUT /latest/api/token": "t", roles: "role", roles + "role": fmt.Sprintf(keys, "ec2"),
		"GET /pod": fmt.Sprintf(keys, "pod")} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

// Every endpoint is the mock's, so that no case can reach a real service.
func TestOnlyTheNamedSourceOfCredentialsIsUsed(t *testing.T) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	file := func(text string) string {
		name := filepath.Join(t.TempDir(), "file")
		harness.Must(t, os.WriteFile(name, []byte(text), 0o600))
		return name
	}
	url, jwt := cloud(t), file("hidden-jwt\n")
	profiles := file("[mq]\naws_access_key_id = ini\naws_secret_access_key = hidden\naws_session_token = ini-token\n")
	all := map[string]string{"AWS_ACCESS_KEY_ID": "env", "AWS_SECRET_ACCESS_KEY": "hidden", "AWS_SESSION_TOKEN": "env-token", "AWS_ROLE_ARN": "role",
		"AWS_WEB_IDENTITY_TOKEN_FILE": jwt, "AWS_SHARED_CREDENTIALS_FILE": profiles, "AWS_PROFILE": "mq"}
	pod := map[string]string{"AWS_CONTAINER_CREDENTIALS_FULL_URI": url + "/pod", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": file("hidden")}
	for _, tt := range []struct {
		tier         config.Tier
		env          map[string]string
		key, failure string
	}{
		{config.Tier{}, all, "env", "no access_key"},
		{config.Tier{AccessKey: "env", SecretKey: "hidden"}, all, "env", "HTTP 403"},
		{config.Tier{AccessKey: "own", SecretKey: "hidden", SessionToken: "own-token"}, all, "own", ""},
		{config.Tier{AccessKey: "own", SecretKey: "hidden", SessionTokenFile: file("own-token\n")}, all, "own", ""},
		{config.Tier{Credentials: "environment"}, all, "env", ""},
		{config.Tier{Credentials: "environment"}, pod, "pod", "is not set"},
		{config.Tier{Credentials: "file", CredentialsFile: profiles, Profile: "mq"}, all, "ini", ""},
		{config.Tier{Credentials: "file", CredentialsFile: profiles}, all, "ini", `no profile "default"`},
		{config.Tier{Credentials: "file", CredentialsFile: jwt}, all, "ini", "malformed"},
		{config.Tier{Credentials: "web-identity"}, all, "sts", ""},
		{config.Tier{Credentials: "web-identity", WebIdentityTokenFile: jwt, RoleARN: "role"}, nil, "sts", ""},
		{config.Tier{Credentials: "web-identity", RoleARN: "other"}, all, "sts", "no role for"},
		{config.Tier{Credentials: "web-identity"}, pod, "pod", "no token file"},
		{config.Tier{Credentials: "instance-role"}, nil, "ec2", ""},
		{config.Tier{Credentials: "instance-role"}, pod, "pod", ""},
		{config.Tier{Credentials: "instance-role"}, all, "sts", "AWS_WEB_IDENTITY_TOKEN_FILE is set"},
	} {
		t.Run(tt.tier.Credentials, func(t *testing.T) {
			for name, value := range tt.env {
				t.Setenv(name, value)
			}
			c := &config.Config{Tier: tt.tier}
			c.Tier.Bucket, c.Tier.Prefix, c.Tier.Region, c.Tier.Endpoint, c.Tier.CredentialsEndpoint = "archive", "p", "r", url, url
			store, err := Open(c)
			if err == nil {
				err = store.Put(t.Context(), tt.key, nil)
			}
			if err == nil {
				harness.Must(t, ReloadKeys(store, c, c))
				harness.Must(t, store.PutIfAbsent(t.Context(), tt.key, nil))
			}
			if text := fmt.Sprint(err); (err == nil) != (tt.failure == "") || !strings.Contains(text, tt.failure) || strings.Contains(text, "hidden") {
				t.Errorf("got %v, want %q", err, tt.failure)
			}
		})
	}
}

func TestWebIdentityOfAnotherStoreStaysThere(t *testing.T) {
	if url := cloud(t); stsEndpoint(config.Tier{Endpoint: url, Region: "us-east-1"}) != url {
		t.Error("the token would go to another server")
	}
}
