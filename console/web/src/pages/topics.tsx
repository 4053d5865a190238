import { useState } from "preact/hooks";
import { merged, type Parts, useLink, useWatchShown } from "../group";
import { mergeTopics } from "../merge";
import { useText } from "../text";
import type { Topic } from "../types";
import { Command } from "../ui/command";
import { Checkbox } from "../ui/forms";
import { Badge, Empty, Loaded, Page } from "../ui/layout";
import { Table } from "../ui/table";
import { CreateTopicButton, permissionLabel } from "./topicforms";

export function TopicsPage() {
  const t = useText();
  const link = useLink();
  const topics = merged(useWatchShown<[Parts<Topic[]>]>("/topics")[0], mergeTopics);
  const [system, setSystem] = useState(false);
  const permission = (x: Topic) => t(permissionLabel(x.perm.includes("r"), x.perm.includes("w")));
  return (
    <Page title={t("topics")} description={topics.value && t("topicCount", { n: topics.value.filter((x) => !x.system).length })} actions={topics.value && <CreateTopicButton existing={topics.value} />}>
      <Loaded of={topics}>
        {(all) => (
          <Table
            label={t("topics")}
            main
            rows={all.filter((x) => system || !x.system)}
            id={(x) => x.name}
            sort={0}
            tools={<Checkbox label={t("showSystemTopics")} checked={system} set={setSystem} />}
            empty={<FirstSteps />}
            columns={[
              { name: t("topic"), value: (x) => x.name, show: (x) => [<a class="clip" title={x.name} href={link("topics", x.name)}>{x.name}</a>, " ", x.system && <Badge>{t("system")}</Badge>, !!x.static_queues && <Badge>{t("staticTopic")}</Badge>] },
              { name: t("messageType"), value: (x) => x.type || t("anyType"), show: (x) => <Badge>{x.type || t("anyType")}</Badge> },
              { name: t("permission"), value: permission, show: (x) => (x.perm.startsWith("rw") ? permission(x) : <Badge tone="warning">{permission(x)}</Badge>) },
              { name: t("queueCount"), value: (x) => x.static_queues ?? x.write_queues, kind: "number" },
              { name: t("messageCount"), value: (x) => x.messages, kind: "number" },
              { name: t("rateIn"), value: (x) => x.rate_in ?? 0, kind: "number" },
              { name: t("rateOut"), value: (x) => x.rate_out ?? 0, kind: "number" },
            ]}
          />
        )}
      </Loaded>
    </Page>
  );
}

/** FirstSteps shows how to send a first message to a cluster that has no topics. */
export function FirstSteps() {
  const t = useText();
  return (
    <Empty icon="send" title={t("firstSteps")}>
      <p>{t("firstStepsHelp")}</p>
      <Command label={t("stepCreate")} words={["topic", "create", "orders"]} />
      <Command label={t("stepSend")} words={["topic", "produce", "orders", "-m", "hello"]} />
      <Command label={t("stepConsume")} words={["topic", "consume", "orders", "--group", "billing", "--from", "first"]} />
    </Empty>
  );
}
