import { merged, type Parts, useLink, useWatchShown } from "../group";
import { mergeClients } from "../merge";
import { useText } from "../text";
import type { Client } from "../types";
import { Badge, Empty, Loaded, Page } from "../ui/layout";
import { Table } from "../ui/table";

export function ClientsPage() {
  const t = useText();
  const clients = merged(useWatchShown<[Parts<Client[]>]>("/clients")[0], (parts) => mergeClients(parts.flatMap((p) => p.value)));
  return (
    <Page title={t("clients")} description={clients.value && t("clientCount", { n: clients.value.length })}>
      <Loaded of={clients}>{(all) => <ClientTable clients={all} empty={t("noClients")} main />}</Loaded>
    </Page>
  );
}

export function ClientTable(props: { clients: Client[]; empty: string; main?: boolean }) {
  const t = useText();
  const link = useLink();
  const transport = (c: Client) => (c.tls === undefined ? undefined : c.tls ? "TLS" : t("plaintext"));
  return (
    <Table
      label={t("clients")}
      main={props.main}
      rows={props.clients}
      id={(c) => c.id}
      sort={0}
      empty={<Empty icon="clients" title={props.empty} />}
      columns={[
        { name: t("clientID"), value: (c) => c.id, show: (c) => <span class="clip" title={c.id}>{c.id}</span> },
        { name: t("address"), value: (c) => c.address },
        { name: t("user"), value: (c) => c.user },
        { name: t("transport"), value: transport, show: (c) => (c.tls === undefined ? "–" : <Badge tone={c.tls ? "ok" : undefined}>{transport(c)}</Badge>) },
        { name: t("clientLanguage"), value: (c) => c.language },
        { name: t("version"), value: (c) => c.version },
        { name: t("producerGroup"), value: (c) => c.producer_groups?.join(" "), show: (c) => (c.producer_groups?.length ? c.producer_groups.map((g) => <div>{g}</div>) : "–") },
        { name: t("group"), value: (c) => c.consumer_groups?.join(" "), show: (c) => (c.consumer_groups?.length ? c.consumer_groups.map((g) => <div><a href={link("groups", g)}>{g}</a></div>) : "–") },
      ]}
    />
  );
}
