package client

// ObjectKind says what a name stands for.
type ObjectKind string

// The kinds of objects, spelled as in ACL rules and quotas.
const (
	ObjectTopic       ObjectKind = "Topic"
	ObjectGroup       ObjectKind = "Group" // a consumer group
	ObjectUser        ObjectKind = "User"
	ObjectBrokerGroup ObjectKind = "BrokerGroup"
)

// NotFoundError marks an error that an unknown name has caused, so that a tool can suggest another name.
type NotFoundError struct {
	Kind ObjectKind
	Name string
	Err  error
}

func (e *NotFoundError) Error() string { return e.Err.Error() }
func (e *NotFoundError) Unwrap() error { return e.Err }

// NotFound returns err as a NotFoundError.
func (k ObjectKind) NotFound(name string, err error) error { return &NotFoundError{k, name, err} }
