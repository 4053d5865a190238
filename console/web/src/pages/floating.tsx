import { useText } from "../text";
import type { FloatingAddress } from "../types";
import { Badge, Card } from "../ui/layout";
import { Table } from "../ui/table";

/** FloatingCard shows who holds each floating address, if the cluster has any. */
export function FloatingCard(props: { of: FloatingAddress[] }) {
  const t = useText();
  if (props.of.length === 0) return null;
  return (
    <Card title={t("floatingAddresses")}>
      <Table
        label={t("floatingAddresses")}
        rows={props.of}
        id={(a) => a.address}
        columns={[
          { name: t("address"), value: (a) => a.address },
          { name: t("node"), value: (a) => a.owner },
          { name: t("floatingHolder"), value: (a) => a.holders.join(", "), show: (a) => <Holders of={a} /> },
        ]}
      />
    </Card>
  );
}

function Holders(props: { of: FloatingAddress }) {
  const t = useText();
  const { owner, holders } = props.of;
  if (holders.length !== 1) return <Badge tone="critical">{holders.join(", ") || t("floatingNobody")}</Badge>;
  return holders[0] === owner ? <Badge tone="ok">{owner}</Badge> : <Badge tone="warning">{t("floatingStandIn", { node: holders[0] })}</Badge>;
}
