// Package namesrvkv is what brokers and NameServers share about the NameServer's key-value configuration: two requests,
// their bodies, and the records in which a broker group stores the entries.
//
// # What it is not
//
// It keeps no entries. Package namesrv serves them to clients, and broker/internal/registrar stores them.
//
// # Flow
//
// Every registration names the catalog group in [GroupField]. The leader of that broker group sends all entries with
// [CodeTable], after it has registered and after each change. A NameServer passes a client's change to it with
// [CodeWrite], over the same connection.
package namesrvkv
