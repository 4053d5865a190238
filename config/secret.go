package config

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"strings"
)

// SecretBytesMin is the least length of a shared secret.
const SecretBytesMin = 16

// NewSecret makes a shared secret: 32 random bytes in hex.
func NewSecret() string {
	var b [32]byte
	rand.Read(b[:]) // never fails: it ends the program instead
	return hex.EncodeToString(b[:])
}

// LoadSecret returns the shared secret of the group, nil if none is configured.
func (r Raft) LoadSecret() ([]byte, error) {
	secret, err := loadSecret(r.Secret, r.SecretFile, rawText)
	if err != nil {
		return nil, fmt.Errorf("raft secret: %w", err)
	}
	return secret, nil
}

// LoadSecret returns the secret that brokers and NameServers share, nil if none is configured.
func (n Namesrv) LoadSecret() ([]byte, error) {
	secret, err := loadSecret(n.Secret, n.SecretFile, rawText)
	if err != nil {
		return nil, fmt.Errorf("namesrv secret: %w", err)
	}
	return secret, nil
}

// LoadToken returns the bearer token of the admin port, "" if none is configured.
func (a Admin) LoadToken() (string, error) {
	token, err := loadSecret(a.Token, a.TokenFile, tokenText)
	if err != nil {
		return "", fmt.Errorf("admin token: %w", err)
	}
	return string(token), nil
}

// LoadSecrets returns the Raft secret, followed by the second one if there is one. It returns nothing without a secret.
// If only the second cannot be read, it returns the first and an error.
func (r Raft) LoadSecrets() ([][]byte, error) {
	return loadSecrets(r.Secret, r.SecretFile, r.SecondSecretFile, rawText)
}

// LoadSecrets is [Raft.LoadSecrets] for the NameServer secret.
func (n Namesrv) LoadSecrets() ([][]byte, error) {
	return loadSecrets(n.Secret, n.SecretFile, n.SecondSecretFile, rawText)
}

// LoadTokens is [Raft.LoadSecrets] for the admin token.
func (a Admin) LoadTokens() ([][]byte, error) {
	return loadSecrets(a.Token, a.TokenFile, a.SecondTokenFile, tokenText)
}

func loadSecrets(inline, file, secondFile string, decode func([]byte) string) ([][]byte, error) {
	first, err := loadSecret(inline, file, decode)
	if first == nil {
		return nil, err
	}
	second, err := loadSecret("", secondFile, decode)
	if second == nil {
		return [][]byte{first}, err
	}
	return [][]byte{first, second}, nil
}

// rawText takes a secret file byte for byte, as every release has: nodes of different releases must agree on the secret.
func rawText(content []byte) string { return string(content) }

// tokenText decodes a token file that is saved as UTF-16. No client depends on its raw bytes, because an HTTP header cannot carry zeros.
func tokenText(content []byte) string {
	if isUTF16(content) {
		return PlainText(content)
	}
	return string(content)
}

// loadSecret returns [Problems] for a file that a new start would find as it is: supervisors do not restart a process for them.
func loadSecret(inline, file string, decode func([]byte) string) ([]byte, error) {
	return loadSecretOf(inline, file, decode, SecretBytesMin, "copy it from a machine that has it; raftmq config init creates one with a new cluster file")
}

// loadSecretOf is loadSecret for a secret of at least bytesMin, with a hint for a missing file.
func loadSecretOf(inline, file string, decode func([]byte) string, bytesMin int, ifMissing string) ([]byte, error) {
	if file == "" {
		if inline == "" {
			return nil, nil
		}
		return []byte(inline), nil
	}
	wrong := func(message, hint string) ([]byte, error) {
		return nil, Problems{{Origin: file, Message: message, Hint: hint}}
	}
	b, err := ReadFile(file)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return wrong("there is no such file", ifMissing)
	case errors.Is(err, os.ErrPermission):
		return wrong("this user has no permission to read it", "make the service's user the owner of the file")
	case err != nil:
		return nil, err
	}
	secret := strings.TrimSpace(decode(b))
	if secret == "" && bytesMin == 1 {
		return wrong("it is empty", ifMissing)
	}
	if len(secret) < bytesMin {
		return wrong(fmt.Sprintf("it has fewer than %d characters", bytesMin), "")
	}
	return []byte(secret), nil
}
