/** What the list of models and a model's page both say about versions. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { labels, language } from "../../i18n";
import { Tag } from "../../ui/layout";
import { stateLabel, stateTone } from "./words";

export type Version = Api["ModelVersion"];

export const REFRESH_MS = 5000;

export const pathOf = ({ name, version }: Pick<Version, "name" | "version">): string => `/models/${name}/${version}`;

export const newestFirst = (versions: Version[]): Version[] => versions.toSorted((a, b) => b.registered_us - a.registered_us);

export const activeOf = (versions: Version[]): Version | undefined => versions.find(({ state }) => state === "active");

export function StateTag({ of: { state, share } }: { of: Version }): ReactNode {
  const hasShare = state === "shadow" || state === "canary";
  return (
    <Tag tone={stateTone(state)}>
      {stateLabel(state)}
      {hasShare && ` ${share}%`}
    </Tag>
  );
}

/** Scores and distances need more digits than other numbers. */
export const precise = (value: number): string => (Number.isFinite(value) ? String(Number(value.toFixed(4))) : "—");

export function featureLabel(of: Version, feature: string): string {
  const titles = language === "zh" ? of.feature_titles_zh : of.feature_titles;
  return labels(titles)(feature);
}
