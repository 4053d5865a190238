package stable

import (
	"errors"
	"testing"
)

// TestHalfAVoteIsNoVote: raft stores the term of a vote and its candidate one after the other. A crash between them
// must not leave a vote in the new term for the old candidate.
func TestHalfAVoteIsNoVote(t *testing.T) {
	dir := t.TempDir()
	s := openTest(t, dir)
	vote := func(term uint64, candidate string) {
		t.Helper()
		if err := errors.Join(s.SetUint64([]byte(keyVoteTerm), term), s.Set([]byte(keyVoteCand), []byte(candidate))); err != nil {
			t.Fatal(err)
		}
	}
	check := func(term uint64, candidate string) {
		t.Helper()
		gotTerm, errTerm := s.GetUint64([]byte(keyVoteTerm))
		got, errCand := s.Get([]byte(keyVoteCand))
		if gotTerm != term || string(got) != candidate || errTerm != nil || errCand != nil {
			t.Errorf("vote %d for %q (%v, %v), want %d for %q", gotTerm, got, errTerm, errCand, term, candidate)
		}
	}
	vote(3, "a@1")
	check(3, "a@1")
	if err := s.SetUint64([]byte(keyVoteTerm), 4); err != nil {
		t.Fatal(err)
	}
	check(3, "a@1")
	s.Close()
	s = openTest(t, dir) // the crash came before the candidate was stored
	check(3, "a@1")
	vote(5, "b@2")
	s.Close()
	s = openTest(t, dir)
	check(5, "b@2")
	s.Close()
}

func openTest(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestTheStoreAnswersAsRaftExpects(t *testing.T) {
	s := openTest(t, t.TempDir())
	defer s.Close()
	for _, key := range []string{KeyTerm, keyVoteTerm, keyVoteCand, "anything"} {
		_, err := s.Get([]byte(key))
		_, err64 := s.GetUint64([]byte(key))
		if (key != KeyTerm && key != keyVoteTerm && (err == nil || err.Error() != "not found")) ||
			(key != keyVoteCand && (err64 == nil || err64.Error() != "not found")) {
			t.Errorf("%s: %v, %v", key, err, err64)
		}
	}
	if !s.Missing() {
		t.Error("a new store has a term")
	}
	if err := s.SetUint64([]byte(KeyTerm), 7); err != nil {
		t.Fatal(err)
	}
	if err := s.SetUint64([]byte(KeyTerm), 6); err == nil {
		t.Error("the term went back")
	}
	if v, err := s.GetUint64([]byte(KeyTerm)); v != 7 || err != nil || s.Missing() {
		t.Errorf("term %d, %v", v, err)
	}
}
