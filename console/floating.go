package console

// FloatingAddress says where the floating address of a node is.
type FloatingAddress struct {
	Address string   `json:"address"`
	Owner   string   `json:"owner"`   // the node that advertises it
	Holders []string `json:"holders"` // the nodes that answer at it; normally one
}
