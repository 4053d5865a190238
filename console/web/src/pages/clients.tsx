import { path, useWatch } from "../api";
import { useAt, useGroup } from "../group";
import { Answer, Table, useFilter } from "../parts";
import { useText } from "../text";
import type { Client } from "../types";

export function Clients() {
  const [clients] = useWatch<[Client[]]>(path("groups", useGroup(), "clients"));
  const [field, passes] = useFilter();
  return (
    <>
      <div class="tools">{field}</div>
      <Answer of={clients}>
        {(all) => <ClientTable clients={all.filter((c) => passes([c.id, c.address, c.language, ...(c.producer_groups ?? []), ...(c.consumer_groups ?? [])].join(" ")))} />}
      </Answer>
    </>
  );
}

export function ClientTable(props: { clients: Client[] }) {
  const t = useText();
  const to = useAt();
  return (
    <Table
      label={t("clients")}
      rows={props.clients}
      id={(c) => c.id}
      columns={[
        { name: t("id"), show: (c) => c.id, value: (c) => c.id },
        { name: t("address"), show: (c) => c.address, value: (c) => c.address },
        { name: t("language_"), show: (c) => c.language, value: (c) => c.language },
        { name: t("version"), show: (c) => c.version, value: (c) => c.version },
        { name: t("produces"), show: (c) => (c.producer_groups ?? []).join(", ") },
        { name: t("consumes"), show: (c) => (c.consumer_groups ?? []).map((g, i) => [i > 0 && ", ", <a href={to("groups", g)}>{g}</a>]) },
      ]}
    />
  );
}
