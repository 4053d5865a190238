package reqcode

// The codes, in ascending order. 32_002 is retired.
const (
	Probe               = 32_000 // proxy/internal/relay; no server may ever serve it
	ClientReport        = 32_001 // broker/internal/rpc
	RecordEvents        = 32_003 // broker/internal/rpc
	ConfirmStop         = 32_004 // broker/internal/rpc
	DescribeClient      = 32_005 // remoting/protocol
	CatalogInventory    = 32_020 // internal/admin
	CatalogAdopt        = 32_021 // internal/admin
	SetQuota            = 32_101 // internal/admin
	DeleteQuota         = 32_102 // internal/admin
	ListQuotas          = 32_103 // internal/admin
	LayoutShow          = 32_110 // internal/nodes/layout
	LayoutChange        = 32_111 // internal/nodes/layout
	PlacementStatus     = 32_120 // internal/admin/placement
	PlacementChange     = 32_121 // internal/admin/placement
	Holdings            = 32_122 // internal/admin/placement
	SetBrokerGroupState = 32_123 // internal/admin/placement
	FixLayout           = 32_124 // internal/admin/placement
	LossOfTopic         = 32_125 // internal/loss
	LossOfBrokerGroup   = 32_126 // internal/loss
	LightList           = 32_130 // internal/admin/lightadmin
	LightDescribe       = 32_131 // internal/admin/lightadmin
	LightDelete         = 32_132 // internal/admin/lightadmin
	Contacts            = 32_140 // remoting/protocol
	KVTable             = 32_145 // internal/namesrvkv
	KVWrite             = 32_146 // internal/namesrvkv
	Resize              = 32_155 // internal/admin/placement
	Retire              = 32_156 // internal/admin/placement
	ResizeProgress      = 32_157 // internal/admin/placement
	RetireProgress      = 32_158 // internal/admin/placement
	Subscriptions       = 32_180 // internal/admin
	Unsubscribe         = 32_181 // internal/admin
	GroupSummaries      = 32_182 // internal/admin
	GetGroupInstances   = 32_185 // remoting/protocol
	CheckStore          = 32_194 // broker/internal/rpc
	TrimTopic           = 32_198 // internal/admin
	CheckChanges        = 32_199 // internal/admin
	Preflight           = 32_200 // internal/admin
	FindCopies          = 32_203 // internal/admin/msgtrace
	AuditResend         = 32_204 // internal/admin/deadletter
	SearchMessages      = 32_205 // internal/admin/msgsearch
)
