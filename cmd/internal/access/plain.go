package access

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf16"

	"go.yaml.in/yaml/v3"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/usertext"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// This file reads the accounts of a plain_acl.yml. Source: PlainPermissionManager#load, #buildPlainAccessResource
// (RocketMQ 4.9.8).

const (
	retryPrefix      = "%RETRY%"
	deadLetterPrefix = "%DLQ%"
	replyTopicSuffix = "_REPLY_TOPIC"

	// accountClassTag marks an account that SnakeYAML binds to the Java class itself. Its keys are then taken as they are
	// written, even if they look like numbers.
	accountClassTag = "!!org.apache.rocketmq.common.PlainAccessConfig"
	keyLengthMin    = 7 // RocketMQ's minimum for accessKey and secretKey
)

// plainFile is a plain_acl.yml of RocketMQ 4.
type plainFile struct {
	yamlFile
	accounts []protocol.PlainAccountHeader
	defined  map[string]string // file and line of each access key; shared by the files of an import
}

// readPlainFiles returns the accounts that RocketMQ loads from the files, and remarks on everything that is imported
// differently or that RocketMQ reads in a surprising way. Neither remarks nor errors contain a password.
func readPlainFiles(names []string, encoding usertext.Encoding) (accounts []protocol.PlainAccountHeader, remarks []string, err error) {
	defined := map[string]string{}
	for _, name := range inLoadOrder(names) {
		f := plainFile{yamlFile: yamlFile{name: name}, defined: defined}
		if err := f.read(encoding); err != nil {
			return nil, nil, err
		}
		accounts, remarks = append(accounts, f.accounts...), append(remarks, f.remarks...)
	}
	return accounts, remarks, nil
}

// inLoadOrder moves conf/plain_acl.yml behind the files in conf/acl/. RocketMQ loads them in that order, and the first
// definition of an account counts.
func inLoadOrder(names []string) []string {
	absolute := func(name string) string {
		path, _ := filepath.Abs(name) // without a working directory, reading the file fails too
		return path
	}
	var first, last []string
	for _, name := range names {
		dir := filepath.Join(filepath.Dir(absolute(name)), "acl") + string(filepath.Separator)
		if slices.ContainsFunc(names, func(other string) bool { return strings.HasPrefix(absolute(other), dir) }) {
			last = append(last, name)
		} else {
			first = append(first, name)
		}
	}
	return append(first, last...)
}

func (f *plainFile) read(encoding usertext.Encoding) error {
	text, err := config.ReadEncodedText(f.name, string(encoding))
	if err != nil {
		return err
	}
	root, err := f.parse(text)
	if err != nil {
		return err
	}
	if root == nil || root.Kind != yaml.MappingNode {
		return fmt.Errorf("%s has no accounts; a plain_acl.yml has them under the key accounts", f.name)
	}
	pairs, err := f.pairs(root)
	if err != nil {
		return err
	}

	for _, p := range pairs {
		switch p.key.Value { // unlike the keys of an account, these must be spelled exactly
		case "accounts":
			if err := f.readAccounts(p.value); err != nil {
				return err
			}
		case "globalWhiteRemoteAddresses":
			f.whitelist(p, "needed no password")
		case "dataVersion":
		default:
			f.unknown(p)
		}
	}
	return nil
}

// whitelist remarks on the addresses from which RocketMQ checked nothing.
func (f *plainFile) whitelist(p yamlPair, effect string) {
	for _, address := range append(items(p.value), p.value) {
		if text := strings.TrimSpace(address.Value); text != "" && !isNull(address) {
			f.remark(p.key, "%s: clients at %s %s", p.key.Value, text, effect)
		}
	}
}

// unknown remarks on a key that RocketMQ ignores.
func (f *plainFile) unknown(p yamlPair) {
	if isNull(p.value) { // in {secretKey: a,b} the key b is the rest of a password
		f.remark(p.key, "an unknown key without a value is ignored; put a value that contains a comma in quotes")
	} else {
		f.remark(p.key, "%s is not known, and is ignored", p.key.Value)
	}
}

func (f *plainFile) readAccounts(list *yaml.Node) error {
	if list.Kind != yaml.SequenceNode && !isNull(list) {
		return f.errorAt(list.Line, "accounts must be a list; start each account with \"- \"")
	}
	if err := f.countAccounts(list); err != nil {
		return err
	}
	for _, n := range items(list) {
		if n.Kind != yaml.MappingNode {
			return f.errorAt(n.Line, "an account must be a mapping with accessKey and secretKey")
		}
		earlier := len(f.remarks)
		a, err := f.readAccount(n)
		if err != nil {
			return err
		}
		if first := f.defined[a.AccessKey]; first != "" {
			f.withdraw(earlier)
			f.remark(n, "account %s is ignored, as in RocketMQ: its first definition, at %s, counts", a.AccessKey, first)
			continue
		}
		f.defined[a.AccessKey] = fmt.Sprintf("%s:%d", f.name, n.Line)
		f.accounts = append(f.accounts, a)
	}
	return nil
}

// countAccounts refuses accounts that aliases make too large, before any time is spent on them.
func (f *plainFile) countAccounts(list *yaml.Node) error {
	counter := yamlFile{name: f.name, remarked: map[string]bool{}, mappings: map[*yaml.Node][]yamlPair{}}
	for _, n := range items(list) {
		if n.Kind != yaml.MappingNode {
			continue
		}
		pairs, err := counter.pairs(n)
		for i := 0; i < len(pairs) && err == nil; i++ {
			err = cmp.Or(counter.count(n, pairs[i].value), counter.count(n, pairs[i].value.Content...))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *plainFile) readAccount(n *yaml.Node) (protocol.PlainAccountHeader, error) {
	a := protocol.PlainAccountHeader{DefaultTopicPerm: "DENY", DefaultGroupPerm: "DENY"}
	pairs, err := f.pairs(n)
	if err != nil {
		return a, err
	}

	var topics, groups []plainEntry
	for _, p := range pairs {
		switch fieldName(p.key.Value) {
		case "accesskey":
			a.AccessKey, err = f.credential(p, n.Tag == accountClassTag)
		case "secretkey":
			a.SecretKey, err = f.credential(p, n.Tag == accountClassTag)
		case "whiteremoteaddress":
			f.whitelist(p, "needed no password for this account, and had all permissions")
		case "admin":
			a.Admin, err = f.boolean(p.value, p.key.Value, a.Admin)
		case "defaulttopicperm":
			a.DefaultTopicPerm, err = f.defaultPerm(p)
		case "defaultgroupperm":
			a.DefaultGroupPerm, err = f.defaultPerm(p)
		case "topicperms":
			topics, err = f.entries(p)
		case "groupperms":
			groups, err = f.entries(p)
		default:
			f.unknown(p)
		}
		if err != nil {
			return a, err
		}
	}

	if err := f.checkCredentials(n, &a); err != nil {
		return a, err
	}
	if a.Admin && len(topics)+len(groups) > 0 {
		f.remark(n, "administrator %s becomes a super user, who may use every topic and consumer group; RocketMQ limited it to its permissions. "+
			"To keep that limit, set admin: false", a.AccessKey)
	}
	a.TopicPerms, a.GroupPerms = f.entryLists(topics, groups)
	if !a.Admin && hasAllButSomeTopics(&a, "SUB") {
		f.remark(n, "account %s may not read every topic, so defaultTopicPerm does not cover the topics that hold the scheduled and half messages of all topics; "+
			"to allow them: raftmq acl allow %[1]s sub Topic:SCHEDULE_TOPIC_XXXX Topic:RMQ_SYS_TRANS_HALF_TOPIC", shell.Quote(a.AccessKey))
	}
	if !a.Admin && hasAllButSomeTopics(&a, "PUB") {
		f.remark(n, "account %s may not publish to every topic, so defaultTopicPerm does not cover the topics of scheduled and half messages; "+
			"clients cannot send to those directly anyway", a.AccessKey)
	}
	return a, nil
}

// hasAllButSomeTopics reports whether an account has a permission, PUB or SUB, by default, and lacks it for some
// ordinary topic.
func hasAllButSomeTopics(a *protocol.PlainAccountHeader, wanted string) bool {
	return strings.Contains(a.DefaultTopicPerm, wanted) && slices.ContainsFunc(strings.Split(a.TopicPerms, ","), func(entry string) bool {
		name, perm, _ := strings.Cut(entry, "=")
		return name != "" && !strings.HasPrefix(name, deadLetterPrefix) && !strings.Contains(perm, wanted)
	})
}

// fieldName normalizes a key of an account as fastjson does: letter case, - and _ do not matter, and a boolean may
// start with "is".
func fieldName(key string) string {
	normalized := strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(key))
	if normalized == "isadmin" && strings.HasPrefix(key, "is") {
		return "admin"
	}
	return normalized
}

// credential returns the accessKey or secretKey that RocketMQ expects from clients.
func (f *plainFile) credential(p yamlPair, verbatim bool) (string, error) {
	value := *p.value
	if verbatim && value.Style == 0 && !isNull(&value) {
		value.Style = yaml.DoubleQuotedStyle
	}
	text, err := f.text(&value, p.key.Value)
	if err == nil && text != "" && text != value.Value {
		f.remark(p.key, "%s is a number or a boolean in YAML, so RocketMQ and the import use its value instead of the text as written; "+
			"if clients use the text, put it in quotes", p.key.Value)
	}
	return text, err
}

func (f *plainFile) checkCredentials(n *yaml.Node, a *protocol.PlainAccountHeader) error {
	if a.AccessKey == "" || a.SecretKey == "" {
		return f.errorAt(n.Line, "the account has no accessKey or no secretKey; put a value that starts with & or # in quotes")
	}
	if err := access.ValidateUserName(a.AccessKey); err != nil { // not quoted: a wrongly indented secretKey is part of it
		return f.errorAt(n.Line, "accessKey cannot be a user name: %s", err)
	}
	if javaLength(a.AccessKey) < keyLengthMin || javaLength(a.SecretKey) < keyLengthMin {
		f.remark(n, "account %s is imported, but RocketMQ refuses a file with an accessKey or secretKey of fewer than %d characters", a.AccessKey, keyLengthMin)
	}
	return nil
}

func javaLength(text string) int { return len(utf16.Encode([]rune(text))) }

func (f *plainFile) defaultPerm(p yamlPair) (string, error) {
	text, err := f.text(p.value, p.key.Value)
	return f.perm(p.key, p.key.Value, cmp.Or(text, "DENY")), err
}

// perm returns the permission that RocketMQ reads. Any other spelling denies, including lower case, ANY, and blanks
// around the |.
func (f *plainFile) perm(at *yaml.Node, of, text string) string {
	switch text = javaTrim(text); text {
	case "PUB", "SUB", "PUB|SUB", "SUB|PUB", "DENY":
		return text
	}
	f.remark(at, "%s: permission %q is not exactly PUB, SUB, PUB|SUB or DENY, so it denies, as in RocketMQ", of, text)
	return "DENY"
}

// javaTrim is String.trim, which leaves Unicode spaces in place.
func javaTrim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return r <= ' ' })
}

// plainEntry is an item of topicPerms or groupPerms.
type plainEntry struct {
	name, perm string
	at         *yaml.Node
}

// entries reads a list of name=PERMISSION.
func (f *plainFile) entries(p yamlPair) (all []plainEntry, err error) {
	list := items(p.value)
	switch {
	case p.value.Kind == yaml.MappingNode:
		return nil, f.errorAt(p.value.Line, "%s must be a list of entries such as orders=PUB|SUB", p.key.Value)
	case p.value.Kind == yaml.ScalarNode && p.value.Value != "" && !isNull(p.value):
		f.remark(p.key, "%s is read as a list of one entry; RocketMQ refuses a file in which it is not a list", p.key.Value)
		list = []*yaml.Node{p.value}
	}
	for _, item := range list {
		if item.Kind != yaml.ScalarNode {
			return nil, f.errorAt(item.Line, "an entry of %s must have the form orders=PUB|SUB", p.key.Value)
		}
		text, err := f.text(item, "an entry of "+p.key.Value)
		if err != nil {
			return nil, err
		}
		parts := strings.FieldsFunc(text, func(r rune) bool { return r == '=' })
		if len(parts) != 2 {
			f.remark(item, "%q is ignored: it does not have the form name=PERMISSION, and RocketMQ refuses such a file", text)
			continue
		}
		name := javaTrim(parts[0])
		all = append(all, plainEntry{name, f.perm(item, name, parts[1]), item})
	}
	return all, nil
}

// entryLists returns the entries that take effect, as brokers expect them. RocketMQ keeps all entries in one map, with
// a consumer group under the name of its retry topic, and fills in the groups first. So the last entry for a name
// counts, and a topic entry for %RETRY%name overrides the entry of that group.
func (f *plainFile) entryLists(topicEntries, groupEntries []plainEntry) (topicPerms, groupPerms string) {
	var topics, groups []string
	add := func(list []string, e plainEntry) []string {
		if e.name == "" || e.name != strings.TrimSpace(e.name) || strings.ContainsAny(e.name, "*,") {
			f.remark(e.at, "%q is ignored, as in RocketMQ: an entry needs the exact name of one topic or consumer group", e.at.Value)
			return list
		}
		return append(list, e.name+"="+e.perm)
	}
	for _, e := range groupEntries {
		if strings.HasPrefix(e.name, retryPrefix) {
			f.remark(e.at, "%s is not the name of the consumer group, so the entry does not apply to that group, as in RocketMQ; remove %s", e.name, retryPrefix)
		}
		groups = add(groups, e)
	}
	for _, e := range topicEntries {
		if group, ok := strings.CutPrefix(e.name, retryPrefix); ok {
			groups = add(groups, plainEntry{group, e.perm, e.at})
			continue
		}
		if strings.HasSuffix(e.name, replyTopicSuffix) && !strings.Contains(e.perm, "PUB") {
			f.remark(e.at, "%s=%s also denies sending replies, which RocketMQ did not check; add PUB if the account answers requests", e.name, e.perm)
		}
		topics = add(topics, e)
	}
	return listText(lastOfEachName(topics)), listText(lastOfEachName(groups))
}

// lastOfEachName removes the entries whose name comes again.
func lastOfEachName(entries []string) (kept []string) {
	seen := map[string]bool{}
	for _, entry := range slices.Backward(entries) {
		if name, _, _ := strings.Cut(entry, "="); !seen[name] {
			kept, seen[name] = append(kept, entry), true
		}
	}
	slices.Reverse(kept)
	return kept
}

// listText writes a list so that it replaces the stored one, even if it is empty.
func listText(items []string) string { return cmp.Or(strings.Join(items, ","), ",") }
