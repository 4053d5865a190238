import { path, useWatch } from "../api";
import { useAt, useGroup } from "../group";
import { Answer, Table, useTools } from "../parts";
import { useFormat, useText } from "../text";
import type { ConsumerGroup } from "../types";

export function Groups() {
  const t = useText();
  const f = useFormat();
  const to = useAt();
  const [groups] = useWatch<[ConsumerGroup[]]>(path("groups", useGroup(), "consumers"));
  const [tools, shown] = useTools();
  return (
    <>
      {tools}
      <Answer of={groups}>
        {(all) => (
          <Table
            label={t("groups")}
            rows={all.filter(shown)}
            id={(g) => g.name}
            sort={1}
            down
            columns={[
              { name: t("group"), show: (g) => <a href={to("groups", g.name)}>{g.name}</a>, value: (g) => g.name },
              { name: t("lag"), show: (g) => f.number(g.lag), value: (g) => g.lag, number: true },
              { name: t("retries"), show: (g) => f.number(g.retries), value: (g) => g.retries, number: true },
              { name: t("dead"), show: (g) => f.number(g.dead_letters), value: (g) => g.dead_letters, number: true },
              { name: t("consumers"), show: (g) => f.number(g.clients), value: (g) => g.clients, number: true },
              { name: t("reads"), show: (g) => f.number(g.topics), value: (g) => g.topics, number: true },
            ]}
          />
        )}
      </Answer>
    </>
  );
}
