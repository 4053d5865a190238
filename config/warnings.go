package config

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// retentionMin is the least age at which messages are removed, unless delete_within_hour allows less.
const retentionMin = time.Hour

// KeepFor is the age after which messages may be removed, 0 for never.
func (s *Store) KeepFor() time.Duration {
	if s.Retention == 0 || s.DeleteWithinHour {
		return s.Retention
	}
	return max(s.Retention, retentionMin)
}

// KeepBytes returns how much of the newest log is kept at least, or 0 for all of it. It is never less than one
// interval, because retention removes whole intervals and would leave almost nothing.
func (s *Store) KeepBytes() Bytes {
	if s.RetentionSize == 0 {
		return 0
	}
	return max(s.RetentionSize, s.BoundarySize)
}

// advisor warns about settings that are valid but probably unintended. It changes none of them.
type advisor struct {
	warn func(key, message, hint string)
}

// warnOf examines all of c.
func (a advisor) warnOf(c *Config) {
	for i := range c.Brokers {
		b := &c.Brokers[i]
		if n := len(b.Peers); n%2 == 0 { // as it is between raft add-peer and remove-peer
			a.warn("broker."+b.Name, fmt.Sprintf("broker %q has %d voters, which tolerate no more failures than %d", b.Name, n, n-1),
				"once no member is being replaced, use 1, 3, 5 or 7")
		}
		if kept := b.Store.KeepFor(); kept != b.Store.Retention {
			a.warn("broker."+b.Name+".store.retention",
				fmt.Sprintf("broker %q store retention: %s would remove messages before a consumer that was away for a moment has read them, so they are kept for %s", b.Name, FormatDuration(b.Store.Retention), FormatDuration(kept)),
				"to delete messages within an hour, add delete_within_hour = true")
		}
		if kept := b.Store.KeepBytes(); kept != b.Store.RetentionSize {
			a.warn("broker."+b.Name+".store.retention_size",
				fmt.Sprintf("broker %q store retention_size: %s is less than the %s that are deleted at a time, so %s are kept",
					b.Name, b.Store.RetentionSize, b.Store.BoundarySize, kept),
				"to keep less, also lower boundary_size")
		}
		a.warnOfSecret("broker."+b.Name+".raft.secret", b.Raft.Secret, b.Raft.SecretFile)
	}
	a.warnOfLoopback(c)
	a.warnOfPath("data_dir", c.DataDir)
	a.warnOfSecret("namesrv.secret", c.Namesrv.Secret, c.Namesrv.SecretFile)
	a.warnOfSecret("admin.token", c.Admin.Token, c.Admin.TokenFile)
	a.warnOfPassword(c.Admin.PasswordFile)
}

// warnOfPath names a character around a path that was hardly meant to be a part of it: YAML takes a no-break space and
// typographic quotes for text.
func (a advisor) warnOfPath(key, path string) {
	stray := func(r rune) bool {
		return blanks[r] != "" || unicode.IsSpace(r) || strings.ContainsRune("“”„‘’«»\"'", r)
	}
	first, _ := utf8.DecodeRuneInString(path[strings.LastIndexByte(path, '/')+1:])
	last, _ := utf8.DecodeLastRuneInString(path)
	if strings.ContainsRune(path, '“') || stray(first) || stray(last) {
		a.warn(key, fmt.Sprintf("%s is %q, with a character at its end that looks like a mistake", key, path), "the value is used as written")
	}
}
