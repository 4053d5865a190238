package consume

import (
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestAClientHasTheTraitsOfItsRelease(t *testing.T) {
	for _, c := range []struct {
		language protocol.Language
		version  string
		attempts attemptRule
		cache    cacheSign
		drains   bool
	}{
		{protocol.Java, "5.0.4-SNAPSHOT", newAttempt, cacheIsEmpty, false},
		{protocol.Java, "5.0.10", newAttempt, cacheIsEmpty, true},
		{protocol.Java, "5.2.2", sameAttempt, cacheIsEmpty, true},
		{protocol.Java, "5.10.0", sameAttempt, cacheSeemsEmpty, false},
		{protocol.Java, "", sameAttempt, cacheSeemsEmpty, false},
		{protocol.Java, "99999999999999999999.0.0", sameAttempt, cacheSeemsEmpty, false},
		{protocol.Go, "5.0.1-rc1", newAttempt, cacheSeemsEmpty, true},
		{protocol.Python, "5.1.1", sameAttempt, cacheUnknown, false},
		{protocol.HTTP, "1.0.8", sameAttempt, cacheSeemsEmpty, true},
		{protocol.DotNet, "5.2.1+3f2a", newAttempt, cacheIsEmpty, true},
		{protocol.CPP, "5.0.0", anyAttempt, cacheUnknown, true},
		{protocol.LanguageOf("RUBY"), "5.2.2", anyAttempt, cacheUnknown, false},
	} {
		if got := traitsOf(c.language, c.version); got.attempts != c.attempts || got.cache != c.cache || got.drains != c.drains {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
