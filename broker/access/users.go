package access

import (
	"fmt"
	"strings"
	"unicode"
)

const userNameMax = 64

// ValidateUserName returns an error if a user cannot have the name. The error states the requirement and does not
// repeat the name.
func ValidateUserName(name string) error {
	unfit := func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) || strings.ContainsRune(":*,;", r) }
	if len(name) > userNameMax || strings.ContainsFunc(name, unfit) {
		return fmt.Errorf("at most %d bytes, and none of : * , ; or blanks", userNameMax)
	}
	return nil
}
