package osproc

import (
	"slices"
	"testing"
)

func TestOnlyUnchangedPagesOfTheProgramAreReleased(t *testing.T) {
	smaps := ""
	for _, m := range []struct{ head, anonymous, swap string }{
		{"1000-2000 r--p 0 fe:00 7 /a program", "0", "0"},
		{"2000-3000 r-xp 0 fe:00 7 /a program", "0", "0"},
		{"3000-4000 r--p 0 fe:00 7 /a program", "4", "0"}, // relocated
		{"4000-5000 r--p 0 fe:00 7 /a program", "0", "4"}, // and swapped out
		{"5000-6000 rw-p 0 fe:00 7 /a program", "0", "0"},
		{"6000-7000 r-xp 0 fe:00 8 /libc.so", "0", "0"},
		{"7000-8000 r--p 0 00:00 0", "0", "0"},
	} {
		smaps += m.head + "\nAnonymous: " + m.anonymous + " kB\nSwap: " + m.swap + " kB\nVmFlags: rd ex mr mw me\n"
	}
	want := []mapping{{0x1000, 0x2000, "fe:00 7"}, {0x2000, 0x3000, "fe:00 7"}}
	if got := unchangedMappings(smaps, 0x2800); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := unchangedMappings(smaps, 0x7800); len(got) > 0 {
		t.Errorf("for a program that was unpacked into memory: %v", got)
	}
}
