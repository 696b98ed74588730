import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { HIDDEN, UNKNOWN } from "../../ui/format";
import { Tag, type Tone } from "../../ui/layout";

export const STATES: [code: string, title: string, tone: Tone][] = [
  ["offline", t("离线", "Offline"), "danger"],
  ["faulty", t("故障", "Faulty"), "danger"],
  ["low_battery", t("电量低", "Low battery"), "warning"],
  ["never_seen", t("从未上报", "Never seen"), "warning"],
  ["ok", t("正常", "Working"), "success"],
  ["removed", t("已拆除", "Removed"), "secondary"],
];

export function stateOf({ state }: { state: string }): ReactNode {
  const [, title = state, tone] = STATES.find(([code]) => code === state) ?? [];
  return <Tag tone={tone}>{title}</Tag>;
}

export function addressOf({ hidden, address, dwelling_id }: Api["DeviceEntry"]): string {
  return hidden.includes("address") ? HIDDEN : address || (dwelling_id ? UNKNOWN : t("未关联住址", "no home"));
}
