// Chinese for the audit log, by the request that made the change. The API returns English.
const phrases: Record<string, string> = {
  UPDATE_AND_CREATE_TOPIC: "创建或修改了", UPDATE_AND_CREATE_TOPIC_LIST: "创建或修改了", DELETE_TOPIC_IN_BROKER: "删除了", TRIM_TOPIC: "清除了旧消息：",
  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP: "创建或修改了", UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST: "创建或修改了", DELETE_SUBSCRIPTIONGROUP: "删除了", UNSUBSCRIBE: "删除了订阅：",
  INVOKE_BROKER_TO_RESET_OFFSET: "重置了位点：", CLONE_GROUP_OFFSET: "复制了位点：", SET_MESSAGE_REQUEST_MODE: "修改了队列分配方式：", RESUME_CHECK_HALF_MESSAGE: "恢复了事务：",
  CONTROLLER_ELECT_MASTER: "更换了 Leader", AUTH_CREATE_USER: "创建了用户", AUTH_UPDATE_USER: "修改了用户", AUTH_DELETE_USER: "删除了用户",
  AUTH_CREATE_ACL: "创建了规则", AUTH_UPDATE_ACL: "修改了规则", AUTH_DELETE_ACL: "删除了规则", UPDATE_AND_CREATE_ACL_CONFIG: "创建或修改了账号", DELETE_ACL_CONFIG: "删除了账号",
  ADD_MEMBER: "添加了成员", REMOVE_MEMBER: "移除了成员", DEMOTE_MEMBER: "取消了成员的投票权", DRAIN: "对节点摘流", UNDRAIN: "恢复了节点", RELOAD: "重新加载了配置",
  MAKE_IMAGE: "生成了快照", SEND_MESSAGE: "发送了消息：", RESEND_DEAD_LETTERS: "重新发送了死信：",
  SET_QUOTA: "设置了配额", DELETE_QUOTA: "删除了配额", PLACEMENT_CHANGE: "分配了队列：", PLACEMENT_FIX_LAYOUT: "固定了队列布局：", RESIZE_TOPIC: "开始或取消了扩缩容：",
  DELETE_LIGHT_QUEUE: "删除了轻量队列或其位点：", REDELIVER_MESSAGE: "重新投递了消息：", EXPORT_PASSWORDS: "导出了所有用户的密码哈希",
  SKIP_OBJECT: "跳过了归档对象", TAKE_OVER_ARCHIVE: "接管了归档", DISCARD_ARCHIVE: "丢弃了归档",
};

/** changeInChinese describes who changed what. */
export function changeInChinese(f: Record<string, string>): string {
  const who = f.by ? `用户 ${f.by}（${f.from}）` : `${f.from} 上的客户端`;
  const what = phrases[f.request] ?? `发送了 ${f.request}`;
  return [who + what, f.on, f.with && `（${f.with}）`].filter((part) => part).join(" ");
}
