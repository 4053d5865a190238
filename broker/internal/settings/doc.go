// Package settings provides the effective configuration of a member: the configured values, with the overrides that
// UPDATE_BROKER_CONFIG has replicated.
//
// It does not read the configuration file (package config), reload it (broker.Broker.Reload) or serve requests (package
// admin).
//
// [Config] (config.go) is local to the member. [Settings] (settings.go) lays the overrides, which apply to the whole
// broker group, over it. Only the keys in [Settable] can be overridden, and an override takes precedence until it is
// removed. dedup_window.go resolves the de-duplication window of a topic.
//
// Settings is safe for concurrent use. A reload replaces the Config as a whole, so two calls may see different
// versions.
//
// # Tests
//
// Its tests are in broker/settings_test.go.
package settings
