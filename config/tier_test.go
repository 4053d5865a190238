package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const bucketBlock = `bucket: archive, endpoint: "https://s3.example.com", region: eu-west-1`

func loadTier(t *testing.T, dir, name, text string, env ...string) (*Loaded, error) {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(Source{File: file, Env: env})
}

func TestTierIsTheSameInBothLanguages(t *testing.T) {
	dir := t.TempDir()
	want := Tier{
		Bucket: "archive", Endpoint: "https://s3.example.com", Region: "eu-west-1", Addressing: "path", Prefix: "a/b",
		AccessKeyFile: filepath.Join(dir, "access"), SecretKeyFile: filepath.Join(dir, "secret"), CAFile: filepath.Join(dir, "ca.pem"),
		LocalRetention: time.Hour, Interval: time.Minute, UploadRate: MiB, CacheSize: GiB, DeleteDelay: 2 * Day, Backup: true,
	}
	const settings = `bucket: "archive"
  endpoint: "https://s3.example.com"
  region: "eu-west-1"
  addressing: "path"
  prefix: "/a/b/"
  access_key_file: "access"
  secret_key_file: "secret"
  ca_file: "ca.pem"
  local_retention: "1h"
  interval: "1m"
  upload_rate: "1MiB"
  cache_size: "1GiB"
  delete_delay: "2d"
  backup: true
`
	for name, text := range map[string]string{"c.yaml": "tier:\n  " + settings, "c.hcl": "tier {\n" + strings.ReplaceAll(settings, ": ", " = ") + "}\n"} {
		l, err := loadTier(t, dir, name, text)
		if err != nil {
			t.Fatal(err)
		}
		if l.Tier != want {
			t.Errorf("%s: got %+v", name, l.Tier)
		}
	}
}

func TestTierMistakesAreNamed(t *testing.T) {
	for block, want := range map[string]string{
		`backup: true`:                                      "backup has no effect without a bucket or a directory",
		`directory: d, region: eu-west-1`:                   "region has no effect with a directory",
		`directory: d, prefix: ../up`:                       "is not a relative path",
		`directory: d, prefix: a//b`:                        "is not a relative path",
		`directory: d, ` + bucketBlock:                      "a bucket and a directory",
		`bucket: "s3://archive"`:                            "is not a bucket name",
		`bucket: archive, region: r, endpoint: example.com`: "endpoint is not the URL of a server",
		`bucket: archive, endpoint: "https://h/archive"`:    "endpoint is not the URL of a server",
		`bucket: archive, endpoint: "https://u@h"`:          "endpoint is not the URL of a server",
		`bucket: archive, endpoint: "https://h"`:            `tier region is ""`,
		`bucket: archive, endpoint: "http://h", ca_file: f`: "ca_file has no effect",
		bucketBlock + `, access_key: a, access_key_file: f`: "an access_key and an access_key_file",
		bucketBlock + `, secret_key: a, secret_key_file: f`: "a secret_key and a secret_key_file",

		bucketBlock + `, provider: azure`:                                      "write one of: s3",
		bucketBlock + `, credentials: auto`:                                    "not the name of a source",
		bucketBlock + `, credentials: file`:                                    "no credentials_file",
		bucketBlock + `, role_arn: r`:                                          "role_arn has no effect",
		bucketBlock + `, credentials: environment, secret_key: a`:              "secret_key has no effect",
		bucketBlock + `, credentials: web-identity, credentials_endpoint: sts`: "not the URL",
	} {
		if _, err := loadTier(t, t.TempDir(), "c.yaml", "tier: {"+block+"}\n"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", block, err, want)
		}
	}
}

func TestTierKeys(t *testing.T) {
	dir := t.TempDir()
	const text = "tier: {" + bucketBlock + ", secret_key_file: secret}\n"
	expect := func(want string, env ...string) {
		t.Helper()
		l, err := loadTier(t, dir, "c.yaml", text, env...)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintln(l.Tier.LoadKeys()); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect("no access_key")
	expect("there is no such file", "RAFTMQ_TIER_ACCESS_KEY=id")
	for content, want := range map[string]string{"\n": "it is empty", "\xef\xbb\xbfshort\r\n": "id short <nil>"} {
		if err := os.WriteFile(filepath.Join(dir, "secret"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		expect(want, "RAFTMQ_TIER_ACCESS_KEY=id")
	}
}

func TestTierKeysAreNeverPrinted(t *testing.T) {
	const keys = ", access_key: hidden-access-id, secret_key: hidden-secret-text"
	l, err := loadTier(t, t.TempDir(), "c.yaml", "tier: {"+bucketBlock+keys+"}\n")
	if err != nil {
		t.Fatal(err)
	}
	_, problem := loadTier(t, t.TempDir(), "c.yaml", "tier: {"+bucketBlock+keys+", unknown: 1}\n")
	for _, text := range []string{string(Write(l.Config, Writing{Format: "hcl"})), fmt.Sprint(l.Settings()), fmt.Sprint(problem)} {
		if strings.Contains(text, "hidden") || !strings.Contains(text, "********") {
			t.Errorf("got %s", text)
		}
	}
}
