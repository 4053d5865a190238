//go:build linux && keytools

package tlsport

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// This test needs OpenSSL 3 and keytool: go test -tags keytools -run TestFilesOfOpenSSLAndKeytool
// ./cmd/internal/node/tlsport

const makeFiles = `set -e
P=pass:changeit
openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -subj /CN=ca
openssl req -newkey rsa:2048 -nodes -keyout rsa.key -out rsa.csr -subj /CN=rsa
openssl x509 -req -in rsa.csr -CA ca.pem -CAkey ca.key -out rsa.pem
openssl ecparam -name prime256v1 -genkey -out ec.key
openssl req -x509 -key ec.key -out ec.pem -subj /CN=ec
openssl req -x509 -newkey ed25519 -nodes -keyout ed.key -out ed.pem -subj /CN=ed
openssl rsa -in rsa.key -traditional -out pkcs1.key
openssl rsa -in rsa.key -text -out text.key
openssl x509 -in rsa.pem -text -out text.pem
openssl x509 -in rsa.pem -trustout -addtrust serverAuth -setalias node -out trusted.pem
openssl x509 -in ca.pem -trustout -addtrust serverAuth -addreject emailProtection -setalias ca -out trusted-ca.pem
openssl x509 -in ca.pem -trustout -addreject serverAuth -out rejected-ca.pem
cat ca.pem rsa.key rsa.pem >all.pem
iconv -t UTF-16 all.pem >utf16.pem
openssl x509 -in rsa.pem -outform DER -out rsa.der
openssl pkey -in rsa.key -outform DER -out key.der
openssl pkey -in ec.key -outform DER -out ec-key.der
openssl pkcs8 -topk8 -nocrypt -in rsa.key -outform DER -out pkcs8.der
openssl crl2pkcs7 -nocrl -certfile ca.pem -certfile rsa.pem -out pem.p7b
openssl crl2pkcs7 -nocrl -certfile ca.pem -certfile rsa.pem -outform DER -out der.p7b
openssl pkcs12 -export -in rsa.pem -inkey rsa.key -certfile ca.pem -passout $P -out openssl.p12
openssl pkcs12 -export -legacy -in rsa.pem -inkey rsa.key -passout $P -out legacy.pfx
openssl rsa -in rsa.key -traditional -aes256 -passout $P -out encrypted.key
openssl pkcs8 -topk8 -in rsa.key -passout $P -out encrypted8.key
openssl pkcs8 -topk8 -in rsa.key -passout $P -outform DER -out encrypted8der.key
openssl pkey -in rsa.key -pubout -out public.pem
openssl req -in rsa.csr -outform DER -out csr.der
K="-storepass changeit -alias node"
for type in JKS JCEKS PKCS12; do
  keytool -genkeypair $K -keypass changeit -keyalg EC -dname CN=java -storetype $type -keystore $type.store
done
keytool -exportcert $K -keystore JKS.store -file java.der
keytool -certreq $K -keystore JKS.store -file java.csr
keytool -importcert $K -noprompt -file ca.pem -storetype JKS -keystore trust.jks
keytool -importcert $K -noprompt -file ca.pem -storetype PKCS12 -keystore trust12.p12
`

var suggestion = regexp.MustCompile(`: ([^:]+) holds .*; use (.+) instead, which this command writes: (.+)$`)

// shell runs a script without a terminal, so that the tools read passwords from standard input.
func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir, cmd.Stdin, cmd.SysProcAttr = dir, strings.NewReader(strings.Repeat("changeit\n", 4)), &syscall.SysProcAttr{Setsid: true}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// readConverting reads files, and runs the conversions that errors suggest.
func readConverting(t *testing.T, f Files) error {
	for range 3 {
		_, err := f.read()
		if err == nil || !suggestion.MatchString(err.Error()) {
			return err
		}
		t.Log(err)
		m := suggestion.FindStringSubmatch(err.Error())
		for step := range strings.SplitSeq(m[3], " && ") { // each tool gets the passwords anew
			shell(t, "", step)
		}
		switch {
		case strings.HasSuffix(m[2], "-key.pem"):
			f.Key = m[2]
			if info, err := os.Stat(f.Key); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("%s is not private: %v", f.Key, err)
			}
		case f.Certificate == m[1]:
			f.Certificate = m[2]
		default:
			f.CA = m[2]
		}
	}
	_, err := f.read()
	return err
}

func TestFilesOfOpenSSLAndKeytool(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "it's IN here")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	shell(t, dir, makeFiles)
	for names, want := range map[string]string{ // certificate, key and CA
		"rsa.pem rsa.key ca.pem":                 "",
		"rsa.pem pkcs1.key trusted-ca.pem":       "",
		"ec.pem ec.key ca.pem":                   "",
		"ec.pem ec-key.der ca.pem":               "",
		"ed.pem ed.key ca.pem":                   "",
		"text.pem text.key text.pem":             "",
		"trusted.pem pkcs8.der java.der":         "",
		"all.pem all.pem all.pem":                "",
		"utf16.pem utf16.pem utf16.pem":          "",
		"rsa.der key.der rsa.der":                "",
		"pem.p7b encrypted.key trust.jks":        "",
		"der.p7b encrypted8.key trust12.p12":     "",
		"rsa.pem encrypted8der.key der.p7b":      "",
		"openssl.p12 openssl.p12 openssl.p12":    "",
		"legacy.pfx legacy.pfx ca.pem":           "",
		"JKS.store JKS.store ca.pem":             "",
		"JCEKS.store JCEKS.store ca.pem":         "",
		"PKCS12.store PKCS12.store PKCS12.store": "",
		"rsa.csr rsa.key ca.pem":                 "CSR",
		"csr.der rsa.key ca.pem":                 "CSR",
		"java.csr rsa.key ca.pem":                "CSR",
		"rsa.pem public.pem ca.pem":              "a public key",
		"rsa.key rsa.pem ca.pem":                 "swapped",
		"rsa.pem ec.key ca.pem":                  "does not match",
		"rsa.pem rsa.key ca.key":                 "it holds a private key",
		"rsa.pem rsa.key rejected-ca.pem":        "exclude TLS",
	} {
		n := strings.Fields(names)
		err := readConverting(t, Files{Certificate: filepath.Join(dir, n[0]), Key: filepath.Join(dir, n[1]), CA: filepath.Join(dir, n[2])})
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", names, err, want)
		}
	}
}
