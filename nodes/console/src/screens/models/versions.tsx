/** What the list of models and a model's page both say about versions. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { labels, language, t } from "../../i18n";
import { Tag } from "../../ui/layout";
import { modelLabel, stateLabel, stateTone } from "./words";

export type Version = Api["ModelVersion"];

export const REFRESH_MS = 5000;

export const pathOf = ({ name, version }: Pick<Version, "name" | "version">): string => `/models/${name}/${version}`;

export const newestFirst = (versions: Version[]): Version[] => versions.toSorted((a, b) => b.registered_us - a.registered_us);

export const activeOf = (versions: Version[]): Version | undefined => versions.find(({ state }) => state === "active");

export function StateTag({ of: { name, state, share, not_compared, feeds } }: { of: Version }): ReactNode {
  const hasShare = state === "shadow" || state === "canary";
  const assigned = feeds.filter((purpose) => purpose !== name).map((purpose) => modelLabel(purpose));
  return (
    <>
      <Tag tone={stateTone(state)}>
        {stateLabel(state)}
        {hasShare && ` ${share}%`}
        {assigned.length > 0 && ` · ${assigned.join(" · ")}`}
      </Tag>{" "}
      {not_compared && <Tag tone="danger">{t("未与原模型比对", "Not compared")}</Tag>}
    </>
  );
}

/** Scores and distances need more digits than other numbers. */
export const precise = (value: number): string => (Number.isFinite(value) ? String(Number(value.toFixed(4))) : "—");

export function featureLabel(of: Version, feature: string): string {
  const titles = language === "zh" ? of.feature_titles_zh : of.feature_titles;
  return labels(titles)(feature);
}

/** A number of the manifest's `[alert]`, as a table, inline or with dotted keys. */
function alertNumber(manifest: string, key: string): string | undefined {
  const before = String.raw`(?:^\[alert\](?:(?!^\[)[^])*?^\s*|^alert\s*=\s*\{.*?\b|^alert\.)`;
  return new RegExp(String.raw`${before}${key}\s*=\s*([-+.\de]+)`, "m").exec(manifest)?.[1];
}

/** The scores at which a version asks and rings. Empty if it opens no cases. */
export function thresholdsText({ manifest_text }: Version): string {
  const [ask, ring] = ["ask_score", "min_score"].map((key) => alertNumber(manifest_text, key));
  if (!ring) return "";
  return ask ? t(`${ask} 起询问本人，${ring} 起报警`, `asks from ${ask}, rings from ${ring}`) : t(`${ring} 起报警`, `rings from ${ring}`);
}
