package mqadmin

import (
	"slices"
	"strings"
)

// Complete returns the commands or options that can follow args, each with a tab and its description. If the next word
// is the value of an option, it returns the kind of the value instead, such as TOPIC, and the NameServers that args
// name.
func Complete(args []string) (words []string, kind, namesrv string) {
	if len(args) == 0 || (len(args) == 1 && args[0] == "help") {
		for _, c := range commands {
			words = append(words, c.name+"\t"+c.about)
		}
		return words, "", ""
	}
	c := find(args[0])
	if c == nil {
		return nil, "", ""
	}
	if at := slices.Index(args[:len(args)-1], "-n"); at >= 0 {
		namesrv = args[at+1]
	}
	for _, m := range synopsisOption.FindAllStringSubmatch("[-n NAMESERVERS] "+c.synopsis, -1) {
		option := "-" + m[2]
		if option == args[len(args)-1] && m[3] != "" {
			return nil, m[3], namesrv
		}
		if !slices.Contains(args, option) {
			words = append(words, strings.TrimSpace(option+"\t"+m[3]))
		}
	}
	if dryRuns[c.name] != nil && !slices.Contains(args, dryRunOption) {
		words = append(words, dryRunOption)
	}
	return words, "", namesrv
}

// NamesBroker reports whether a command line gives the address of a broker, directly or inside an offset message ID.
func NamesBroker(args []string) bool {
	if len(args) == 0 || find(args[0]) == nil {
		return false
	}
	c, options, err := find(args[0]).dry(args[1:])
	if err != nil {
		return false
	}
	kinds, _ := c.options()
	given, _ := c.parse(options) // Run reports the error before it connects
	for letter := range given {
		if kinds[letter] == "ADDR" || kinds[letter] == "IDS" {
			return true
		}
	}
	return false
}
