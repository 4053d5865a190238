import { useShown } from "../group";
import { useText } from "../text";
import type { Column } from "../ui/table";

/** useGroupColumn returns the column that names the broker group of a row, or none while only one is shown. */
export function useGroupColumn(): Column<{ brokerGroup: string }>[] {
  const t = useText();
  return useShown().length > 1 ? [{ name: t("brokerGroup"), value: (row) => row.brokerGroup }] : [];
}
