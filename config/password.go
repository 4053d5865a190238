package config

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ReadPassword returns the only line of a file, in any encoding that [PlainText] reads. Nothing is trimmed from that
// line, because a password may begin or end with a space; [PasswordDoubt] describes such a password.
func ReadPassword(file string) (string, error) {
	text, err := ReadSmallFile(file)
	if err != nil {
		return "", err
	}
	password, rest, _ := strings.Cut(PlainText(text), "\n")
	switch {
	case password == "":
		return "", fmt.Errorf("the first line of %s is empty; it must contain the password", file)
	case strings.TrimSpace(rest) != "":
		return "", fmt.Errorf("%s has more than one line; it must contain only the password", file)
	}
	return password, nil
}

// PasswordDoubt describes what an editor or a shell has probably added to a password, as the rest of a sentence that
// begins with "the password". It returns "" if there is nothing, and never quotes the password.
func PasswordDoubt(password string) string {
	first, _ := utf8.DecodeRuneInString(password)
	last, _ := utf8.DecodeLastRuneInString(password)
	var found string
	switch {
	case strings.ContainsFunc(password, func(r rune) bool { return r == utf8.RuneError || (unicode.IsControl(r) && !unicode.IsSpace(r)) }):
		return "contains a control character or is not UTF-8, so clients cannot reproduce it"
	case unicode.IsSpace(last):
		found = "ends with " + blankName(last)
	case unicode.IsSpace(first):
		found = "begins with " + blankName(first)
	case len(password) > 2 && first == last && (first == '"' || first == '\''):
		found = "has a pair of quotes around it"
	default:
		at := strings.IndexFunc(password, func(r rune) bool { return blanks[r] != "" })
		if at < 0 {
			return ""
		}
		blank, _ := utf8.DecodeRuneInString(password[at:])
		found = "contains " + blankName(blank)
	}
	return found + ", which counts as a part of it"
}

func blankName(r rune) string {
	switch {
	case blanks[r] != "":
		return blanks[r]
	case r == '\t':
		return "a tab"
	case r == '\n' || r == '\r':
		return "a line break"
	}
	return "a space"
}

// warnOfPassword warns about the password of admin.user, where this machine has it.
func (a advisor) warnOfPassword(file string) {
	if password, err := ReadPassword(file); err == nil && PasswordDoubt(password) != "" {
		a.warn("admin.password_file", fmt.Sprintf("the password in %s %s", file, PasswordDoubt(password)),
			"if that is not intended, correct it before the first start")
	}
}
