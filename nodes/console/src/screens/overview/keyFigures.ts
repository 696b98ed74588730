/** The figures that the overview shows. Each is a measure of the metrics layer. */

import { t } from "../../i18n";
import { compact, number } from "../../ui/format";

export interface KeyFigure {
  measure: string;
  title: string;
  unit: string;
  /** It is counted over a month, not on a day. */
  isFlow?: boolean;
  isMoney?: boolean;
  /** It rests on data of the class `sensitive`. */
  isSensitive?: boolean;
  /** Said of a zero that may only mean that nobody has looked. */
  ifZero?: string;
}

const PEOPLE = t("人", "");
const ELDERS: KeyFigure = { measure: "elders", title: t("老年人口", "Older people"), unit: PEOPLE };
const ALONE: KeyFigure = { measure: "elders_alone", title: t("独居老人", "Living alone"), unit: PEOPLE };

export const KEY_FIGURES: KeyFigure[] = [
  ELDERS,
  { measure: "elders_80", title: t("80 岁及以上", "Aged 80 and over"), unit: PEOPLE },
  ALONE,
  {
    measure: "dependent_elders",
    title: t("中度及以上失能", "Dependent on care"),
    unit: PEOPLE,
    isSensitive: true,
    ifZero: t("未做能力评估的不计入", "Counts only the assessed"),
  },
  { measure: "services", title: t("居家服务", "Home care"), unit: t("人次", "times"), isFlow: true },
  {
    measure: "benefits_paid",
    title: t("补贴发放", "Subsidies paid"),
    unit: t("元", "yuan"),
    isFlow: true,
    isMoney: true,
    isSensitive: true,
  },
];

/** Grids and buildings have only these two, counted at every age. They take the places of the figures most like them. */
export const RESIDENTS: KeyFigure = { ...ELDERS, title: t("在册居民", "Residents") };
export const RESIDENTS_ALONE: KeyFigure = { ...ALONE, title: t("独居居民", "Residents living alone") };

export const keyFigure = (measure: string | null): KeyFigure => KEY_FIGURES.find((each) => each.measure === measure) ?? ELDERS;

/** Writes a number without its unit. Money is shortened. */
export const formatOf = ({ isMoney }: KeyFigure): ((value: number) => string) => (isMoney ? (fen) => compact(fen / 100) : number);

export function withUnit(figure: KeyFigure): (value: number) => string {
  return (value) => `${formatOf(figure)(value)} ${figure.unit}`.trim();
}
