package bundle

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestWhatLooksLikeASecretIsMasked(t *testing.T) {
	const s = "hunter2-&/x"
	r := &redactor{}
	tests := map[string]string{
		`secret = "` + s + `" # mine`:                                              `secret = ******** # mine`,
		`  token: ` + s + ` and more`:                                              `  token: ********`,
		`{"accessKey":"` + s + `","topic":"a"}`:                                    `{"accessKey":********,"topic":"a"}`,
		`msg="password=\"` + s + `\" refused"`:                                     `msg="password=********`,
		`raftmq topic --token ` + s + ` -v`:                                        `raftmq topic --token ******** -v`,
		`secret_file = "a/raft.secret" password=` + s:                              `secret_file = "a/raft.secret" password=********`,
		`Authorization: Bearer hunter2hunter2`:                                     `Authorization: Bearer ********`,
		`http://bob:` + "hunter2" + `@ns:80/x`:                                     `http://********@ns:80/x`,
		`bob:hunter2@10.0.0.1:9876`:                                                `********@10.0.0.1:9876`,
		`a@fd80dd64805c follows n0@7d4505c1485f`:                                   `a@fd80dd64805c follows n0@7d4505c1485f`,
		`the secret of the group is not here`:                                      `the secret of the group is not here`,
		"s\x00e\x00c\x00r\x00e\x00t\x00=\x00x\x00":                                 `secret=********`,
		"-----BEGIN RSA PRIVATE KEY-----\nab\n-----END RSA PRIVATE KEY-----\nrest": "********\nrest",
		"ab\n-----END PRIVATE KEY-----\nrest":                                      "********\nrest",
		"rest\n-----BEGIN PRIVATE KEY-----\nab\n":                                  "rest\n********",
	}
	for text, want := range tests {
		if got := r.clean(text); got != want {
			t.Errorf("%s\n got %s\nwant %s", text, got, want)
		}
	}
}

func TestWhatIsKnownIsMaskedInAnyForm(t *testing.T) {
	const secret = `pa"ss\wörd/+1`
	r := &redactor{}
	r.learn(" " + secret + "\n")
	r.learn("abc") // would take a part of many words away
	for _, text := range []string{
		secret, `pa\"ss\\wörd/+1`, `pa%22ss%5Cw%C3%B6rd%2F%2B1`,
		base64.StdEncoding.EncodeToString([]byte(secret)), base64.RawURLEncoding.EncodeToString([]byte(secret)),
	} {
		if got := strings.TrimRight(r.clean("x "+text), "="); got != "x ********" {
			t.Errorf("%s: %s", text, got)
		}
	}
	if got := r.clean("abcdef"); got != "abcdef" {
		t.Error(got)
	}
}

// Files come from any editor: what config.Load reads, and what commands take for a password, is known here, too.
func TestSecretsAreLearnedFromFilesInAnyEncoding(t *testing.T) {
	inUTF16 := func(text string) string {
		out := "\xff\xfe"
		for _, unit := range utf16.Encode([]rune(text)) {
			out += string([]byte{byte(unit), byte(unit >> 8)})
		}
		return out
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"plain.hcl": "secret = \"canary-1\"\r\ntoken_file = \"token\"\r\n", "token": "\ufeffcanary-2\r\n",
		"wide.hcl": inUTF16("secret = \"canary-3\"\r\ntoken_file = \"wide\"\r\n"), "wide": inUTF16("canary-4\r\n"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := &redactor{}
	r.learnFile(filepath.Join(dir, "plain.hcl"))
	r.learnFile(filepath.Join(dir, "wide.hcl"))
	if got := r.clean("canary-1 canary-2 canary-3 canary-4"); strings.Contains(got, "canary") {
		t.Error(got)
	}
}
