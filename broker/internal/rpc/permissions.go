package rpc

import (
	"slices"

	"github.com/raftmq/raftmq/broker/access"
)

// The rule of a request states the permissions that its client must have, usually as one of the functions in this file.
// The client must have every permission that is required. If a permission names several actions, one of them is enough.
//
// Source: DefaultAuthorizationContextBuilder, and the annotations of the header classes. Difference: a client that may
// consume may also query the minimum and maximum offsets of queues.

type (
	// Permissions calls need once for each permission that r requires.
	Permissions func(r *Request, need Require)
	// Require states that the client must be allowed at least one of the actions in may on a resource.
	Require func(on access.Resource, may access.Action)
)

// ClusterResource is the resource that stands for the broker as a whole.
var ClusterResource = access.Resource{Kind: access.Cluster, Name: "*"}

// TopicResource returns the resource for a topic.
func TopicResource(name string) access.Resource {
	return access.Resource{Kind: access.Topic, Name: name}
}

// GroupResource returns the resource for a consumer group.
func GroupResource(name string) access.Resource {
	return access.Resource{Kind: access.Group, Name: name}
}

// AnyUser requires no particular permission: every user is allowed.
func AnyUser(*Request, Require) {}

// OnCluster requires a permission on ClusterResource.
func OnCluster(may access.Action) Permissions {
	return func(_ *Request, need Require) { need(ClusterResource, may) }
}

// OnTopic requires a permission on the topics named in the given extFields. The default field is "topic".
func OnTopic(may access.Action, fields ...string) Permissions {
	if len(fields) == 0 {
		fields = []string{"topic"}
	}
	return func(r *Request, need Require) {
		eachField(r, fields, func(name string) { need(TopicResource(name), may) })
	}
}

// GroupFields are the extFields in which requests name a consumer group.
var GroupFields = []string{"consumerGroup", "group", "groupName"}

// OnGroup requires a permission on the consumer groups named in GroupFields.
func OnGroup(may access.Action) Permissions {
	return func(r *Request, need Require) {
		eachField(r, GroupFields, func(name string) { need(GroupResource(name), may) })
	}
}

// OnTopicAndGroup requires the same permission on the request's topic and on its consumer group.
func OnTopicAndGroup(may access.Action) Permissions { return AllOf(OnTopic(may), OnGroup(may)) }

// AllOf requires everything that its arguments require.
func AllOf(all ...Permissions) Permissions {
	return func(r *Request, need Require) {
		for _, one := range all {
			one(r, need)
		}
	}
}

// IfNamed requires a permission on the resource named in an optional extField, and nothing if that field is missing or
// empty.
func IfNamed(resource func(name string) access.Resource, may access.Action, field string) Permissions {
	return func(r *Request, need Require) {
		if name, _ := r.Ext.Get(field); name != "" {
			need(resource(name), may)
		}
	}
}

// eachField calls do with every non-empty value that r has under one of names, because the handler may read any of
// them. If there is none, it calls do once with "".
func eachField(r *Request, names []string, do func(text string)) {
	found := false
	for i := range r.Ext {
		if f := &r.Ext[i]; f.Value != "" && slices.Contains(names, f.Key) {
			do(f.Value)
			found = true
		}
	}
	if !found {
		do("")
	}
}

// FirstField returns the value of the first extField among names that is not empty, or "".
func FirstField(r *Request, names []string) string {
	for _, name := range names {
		if value, _ := r.Ext.Get(name); value != "" {
			return value
		}
	}
	return ""
}
