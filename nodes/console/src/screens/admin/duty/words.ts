import { useRpc } from "../../../api/queries";
import { t } from "../../../i18n";
import { KINDS, severityLabel } from "../../desk/words";
import { asArray, asObject, optionLabel, type Json, type JsonObject, type Options } from "../editor/spec";

export const LEVELS: Options = [
  [1, t("一级：家属与邻里", "Level 1: family")],
  [2, t("二级：社区网格", "Level 2: grid")],
  [3, t("三级：指挥中心", "Level 3: centre")],
];
export const levelLabel = (level: Json): string => optionLabel(LEVELS, level);

export const SEVERITIES: Options = ["critical", "major", "minor"].map((code) => [code, severityLabel(code)]);

export const DAYS: Options = t("周一 周二 周三 周四 周五 周六 周日", "Mon Tue Wed Thu Fri Sat Sun")
  .split(" ")
  .map((day, at) => [at + 1, day]);

export const ALERT_KINDS: Options = Object.entries(KINDS);

export const STEPS = {
  ack_s: t("确认时限", "Acknowledge within"),
  dispatch_s: t("派人时限", "Send somebody within"),
  arrive_s: t("到场时限", "Arrive within"),
  feedback_s: t("反馈时限", "Report back within"),
};

export const useLinkage = () => useRpc("Alerts/GetLinkage", {});

/** The times of day that a linkage defines, to which shifts and policies refer. */
export const bandsOf = (linkage: JsonObject): JsonObject[] => asArray(linkage.bands).map(asObject);

export const bandLabel = ({ name, from, until }: JsonObject): string => `${name ?? ""} ${from ?? ""}–${until ?? ""}`;
export const bandOptions = (bands: JsonObject[]): Options => bands.map((band) => [String(band.name), bandLabel(band)]);
