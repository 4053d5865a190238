import { useState } from "preact/hooks";
import { now } from "../api";
import { merged, type Parts, useLink, useShown, useWatchShown } from "../group";
import { type Merged, backlogOf, mergeGroups } from "../merge";
import { withParameter } from "../route";
import { useLeaderless } from "../status";
import { type TextKey, useFormat, useText } from "../text";
import type { ConsumerGroup } from "../types";
import { Command } from "../ui/command";
import { Checkbox, DialogButton } from "../ui/forms";
import { Icon } from "../ui/icons";
import { Badge, Empty, Loaded, Page, type Tone } from "../ui/layout";
import { Table } from "../ui/table";
import { GroupForm } from "./groupforms";

export function GroupsPage() {
  const t = useText();
  const f = useFormat();
  const link = useLink();
  const groups = merged(useWatchShown<[Parts<ConsumerGroup[]>]>("/consumers")[0], mergeGroups);
  const [system, setSystem] = useState(false);
  const create = groups.value && (
    <DialogButton class="primary" icon={<Icon name="plus" />} label={t("createGroup")}>
      {(close) => <GroupForm existing={groups.value} close={close} />}
    </DialogButton>
  );
  return (
    <Page title={t("groups")} description={groups.value && t("groupCount", { n: groups.value.filter((g) => !g.system).length })} actions={create}>
      <Loaded of={groups}>
        {(all) => (
          <Table
            label={t("groups")}
            main
            rows={all.filter((g) => system || !g.system)}
            id={(g) => g.name}
            sort={2}
            descending
            tools={<Checkbox label={t("showSystemGroups")} checked={system} set={setSystem} />}
            empty={
              <Empty icon="groups" title={t("noGroups")}>
                <Command label={t("consumeWith")} words={["topic", "consume", "orders", "--group", "billing", "--from", "first"]} />
              </Empty>
            }
            columns={[
              { name: t("group"), value: (g) => g.name, show: (g) => [<a class="clip" title={g.name} href={link("groups", g.name)}>{g.name}</a>, " ", g.system && <Badge>{t("system")}</Badge>, g.lite_parent && <Badge title={g.lite_parent}>{t("liteGroup")}</Badge>] },
              { name: t("status"), value: (g) => t(status(g)[0]), show: (g) => <GroupStatus of={g} /> },
              {
                name: t("lag"), value: (g) => g.lag, kind: "number",
                show: (g) => [g.abandoned ? <Badge tone="warning" title={t("abandonedHint")}>{t("abandonedCount", { n: g.abandoned })}</Badge> : "", g.abandoned ? " " : "", f.number(g.lag)],
              },
              { name: t("lagTime"), hint: t("lagTimeHint"), value: (g) => g.lag_seconds ?? 0, show: (g) => (g.lag && g.lag_seconds ? f.shortDuration(g.lag_seconds) : "–"), kind: "number" },
              { name: t("rateOut"), value: (g) => g.rate_out ?? 0, kind: "number" },
              { name: t("retrying"), value: (g) => backlogOf(g).retrying, kind: "number" },
              {
                name: t("deadLetters"), value: (g) => g.dead_letters, kind: "number",
                show: (g) => (g.dead_letters ? <a href={withParameter(link("groups", g.name), "tab", "dead-letters")}><Badge tone="critical">{f.number(g.dead_letters)}</Badge></a> : 0),
              },
              { name: t("consumers"), value: (g) => g.clients, kind: "number" },
              { name: t("topics"), value: (g) => g.topics, kind: "number" },
            ]}
          />
        )}
      </Loaded>
    </Page>
  );
}

type GroupActivity = Merged<Pick<ConsumerGroup, "enabled" | "contradicts" | "clients" | "lag" | "retries" | "backlog" | "rate_out" | "lag_seconds"> & { oldest?: string }>;

/** behindSeconds is the age of an unconsumed message from which its consumer group is not shown as active. */
const behindSeconds = 60;

function status(g: GroupActivity): [TextKey, Tone?] {
  if (!g.enabled) return [g.partlyPaused ? "partlyPaused" : "paused", "warning"];
  if (g.contradicts) return ["inconsistent", "critical"];
  const age = g.oldest ? (now() - Date.parse(g.oldest)) / 1000 : (g.lag_seconds ?? 0);
  if (g.clients > 0 && g.lag > 0 && age >= behindSeconds) return ["behind", "warning"];
  if (g.clients > 0 || g.rate_out) return ["active", "ok"];
  return g.lag + backlogOf(g).retrying > 0 ? ["noConsumers", "warning"] : ["idle"];
}

export function GroupStatus(props: { of: GroupActivity }) {
  const t = useText();
  const shown = useShown();
  const isStale = useLeaderless().some((group) => shown.includes(group));
  const [label, tone]: [TextKey, Tone?] = isStale ? ["statusUnknown"] : status(props.of);
  return <Badge tone={tone}>{t(label)}</Badge>;
}
