// Chinese for the events of a broker group. The API returns English.
import type { Event } from "../types";
import { changeInChinese } from "./audit";
import { brokerErrorInChinese } from "./broker_errors";

const causes: Record<string, string> = {
  died: "原 Leader 崩溃", silent: "原 Leader 无响应", "handed over": "原 Leader 主动移交", stopped: "原 Leader 按计划停止", drained: "原 Leader 已摘流",
  transferred: "按要求移交", damaged: "原 Leader 文件损坏", "disk stalled": "原 Leader 磁盘无响应",
};

/** eventInChinese describes an event from its kind and fields. An unknown kind stays in English. */
export function eventInChinese(e: Event): string {
  const f = e.fields ?? {};
  const gap = f.leaderless_ms ? `；无 Leader 时长 ${f.leaderless_ms} 毫秒` : f.gap_ms ? `；前后两次成功发送间隔 ${f.gap_ms} 毫秒` : ""; // gap_ms includes the producers' idle time
  const took = f.took_ms ? ` ${f.took_ms} 毫秒` : "";
  const texts: Record<string, string> = {
    election: f.former && f.former !== e.node ? `${e.node} 接替 ${f.former} 成为 Leader${f.cause in causes ? `（${causes[f.cause]}）` : ""}${gap}` : `${e.node} 成为 Leader${gap}`,
    started: `${e.node} ${f.after === "crash" ? "异常退出后重新启动" : "启动"}，版本 ${f.build}`,
    stopped: `${e.node} 按计划停止`,
    drained: `${e.node} 已摘流：不担任 Leader，客户端转到其他节点`,
    undrained: `${e.node} 恢复接受客户端`,
    transferred: `${e.node} 移交了 Leader${f.by ? `（${brokerErrorInChinese(f.by)}的要求）` : ""}`,
    disk_stalled: `${e.node} 的磁盘${took}无响应`,
    disk_full: `${e.node} 的磁盘已满：${f.text}`,
    disk_free: `${e.node} 的磁盘恢复了可用空间`,
    damaged: `${e.node} 发现文件损坏：${f.text}`,
    object_damaged: `${e.node} 无法读取归档对象 ${f.object}：${f.text}`,
    address_taken: `${e.node} 接管了 ${f.owner} 的浮动地址 ${f.address}`,
    address_returned: `${e.node} 收回了自己的浮动地址 ${f.address}`,
    repaired: f.from ? `${e.node} 用 ${f.from} 的副本修复了文件：${f.text}` : `${e.node} 根据自己的日志修复了文件：${f.text}`,
    member_added: `${f.member} 已加入，暂无投票权`,
    member_repair: `${f.group} 在 ${f.member} 上的成员为空或缺失，正在修复`,
    member_promoted: `${f.member} 获得投票权`,
    member_demoted: `${f.member} 失去投票权`,
    member_removed: `${f.member} 已移出该组`,
    level: `该组升级到功能级别 ${f.level}`,
    settings: `${brokerErrorInChinese(f.by ?? "")}${f.from && f.from !== f.by ? `（${f.from}）` : ""} 修改了设置：${f.changed}`,
    change: changeInChinese(f),
    backup: `${f.to} 从 ${e.node} 备份了该组`,
    consumer_stalled: `消费者组 ${f.group} 的客户端 ${f.client} 已有五分钟没有处理完任何消息，它持有 ${f.messages} 条消息`,
    unread_deleted: `${f.topic ? `主题 ${f.topic}` : `消费者组 ${f.group}`} 已被删除，其中有 ${f.messages} 条未读消息`,
    queues_kept: `主题 ${f.topic} 保留 ${f.queues} 个读队列，未减为 ${f.requested} 个，因为其余队列中还有 ${f.messages} 条未读消息`,
    unread: `清理策略删除了主题 ${f.topic} 中消费者组 ${f.group} 未读的消息，共 ${f.messages} 条`,
  };
  return texts[e.kind] ?? e.text;
}
