import type { ReactNode } from "react";
import { labels, t } from "../../i18n";
import { Tag } from "../../ui/layout";

const statusLabel = labels({ deceased: t("已故", "Deceased"), moved: t("已迁出", "Moved away") });

export const isGone = (status: string): boolean => status !== "" && status !== "living";

/** Marks the dead and the departed. */
export function StatusTag({ status }: { status: string }): ReactNode {
  return isGone(status) && <Tag tone="danger">{statusLabel(status)}</Tag>;
}
