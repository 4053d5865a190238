package bundle

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/config"
)

// masked stands where a secret was.
const masked = "********"

// secretBytesMin is the shortest known secret that is masked wherever it occurs, because a shorter one would match by
// chance. A shorter one is still masked where it follows its key.
const secretBytesMin = 6

// secretName is a name whose value is a secret, unless it ends in "file": then the value is where one is.
const (
	secretName = `[\w.-]*(?:secret|token|passw(?:or)?d|passphrase|pwd|credential|api[_-]?key|access[_-]?key|private[_-]?key)[\w.-]*`
	quoted     = `"(?:[^"\\\n]|\\.)*"|'[^'\n]*'`
)

var (
	nameOnly = regexp.MustCompile(`(?i)^` + secretName + `$`)
	fileName = regexp.MustCompile(`(?i)file$`)
	// A value without quotes may have any sign in it, so that nothing behind it on the line can be told from it.
	assigned  = regexp.MustCompile(`(?i)(` + secretName + `)(["']?\s*[:=][ \t]*)(` + quoted + `|[^\r\n]+)`)
	option    = regexp.MustCompile(`(?i)(--` + secretName + `)(\s+)(` + quoted + `|\S+)`)
	authority = regexp.MustCompile(`(?i)\b(bearer|basic|digest)\s+[\w.~+/=-]{6,}`)
	userInfo  = regexp.MustCompile(`://[^\s/@"']+@|[^\s/@:="']+:[^\s/@"']+@`)
	// A key may begin before the text or end behind it.
	keys = []*regexp.Regexp{
		regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----`),
		regexp.MustCompile(`(?s)^.*-----END [A-Z ]*PRIVATE KEY-----`),
		regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*$`),
	}
)

// redactor takes secrets out of texts: those that it knows, and what looks like one.
type redactor struct{ known []string }

// learn adds a secret, with the ways in which texts write it.
func (r *redactor) learn(secret string) {
	secret = strings.TrimSpace(secret)
	if len(secret) < secretBytesMin {
		return
	}
	quoted, _ := json.Marshal(secret) // a string always can be
	raw := []byte(secret)
	r.known = append(r.known, secret, strings.Trim(string(quoted), `"`), strings.Trim(strconv.Quote(secret), `"`),
		url.QueryEscape(secret), url.PathEscape(secret), hex.EncodeToString(raw),
		strings.TrimRight(base64.StdEncoding.EncodeToString(raw), "="), strings.TrimRight(base64.URLEncoding.EncodeToString(raw), "="))
	slices.SortFunc(r.known, func(a, b string) int { return len(b) - len(a) }) // one may be part of another
	r.known = slices.Compact(r.known)
}

// learnEnvironment adds the secrets of variables.
func (r *redactor) learnEnvironment(environ []string) {
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		if nameOnly.MatchString(name) && !fileName.MatchString(name) && name != "PWD" && name != "OLDPWD" { // the working directory
			r.learn(value)
		}
	}
}

// clean returns a text without secrets.
func (r *redactor) clean(text string) string {
	text = strings.ReplaceAll(text, "\x00", "") // every other byte of a text in UTF-16, which hides words
	for _, secret := range r.known {
		text = strings.ReplaceAll(text, secret, masked)
	}
	for _, key := range keys {
		text = key.ReplaceAllString(text, masked)
	}
	text = authority.ReplaceAllString(text, "$1 "+masked)
	text = userInfo.ReplaceAllStringFunc(text, func(s string) string {
		if strings.HasPrefix(s, "://") {
			return "://" + masked + "@"
		}
		return masked + "@"
	})
	return mask(option, mask(assigned, text))
}

// mask masks the values that follow names of secrets.
func mask(pattern *regexp.Regexp, text string) string {
	return pattern.ReplaceAllStringFunc(text, func(s string) string {
		parts := pattern.FindStringSubmatch(s)
		if fileName.MatchString(parts[1]) {
			return parts[1] + parts[2] + mask(pattern, parts[3])
		}
		return parts[1] + parts[2] + masked
	})
}

// learnFile adds the secrets that a cluster file has or names, also one that cannot be loaded.
func (r *redactor) learnFile(file string) {
	text, err := config.ReadFile(file)
	if err != nil {
		return // what cannot be read here cannot get in
	}
	for _, parts := range assigned.FindAllStringSubmatch(config.PlainText(text), -1) {
		value := strings.Trim(strings.TrimSpace(parts[3]), `"'`)
		if !fileName.MatchString(parts[1]) {
			r.learn(value)
			continue
		}
		if !filepath.IsAbs(value) {
			value = filepath.Join(filepath.Dir(file), value)
		}
		secret, _ := config.ReadFile(value)
		r.learn(string(secret))
		r.learn(config.PlainText(secret)) // as commands read it
	}
}
