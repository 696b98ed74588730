import type { EChartsOption } from "echarts";
import { MapChart } from "echarts/charts";
import { color, use } from "echarts/core";
import { useMemo, type ReactNode } from "react";
import { useLocation } from "wouter";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { BareChart } from "../../ui/BareChart";
import { figureText, withReason } from "../../ui/figures";
import { defineMap } from "../../ui/geometry";
import { shortName } from "../../ui/places";
import { colour, theme } from "../../ui/theme";
import { opening } from "./address";
import { formatOf, withUnit } from "./keyFigures";
import type { PartsProps } from "./Ranking";
import { layOut } from "./shapes";
import type { Part } from "./view";

use([MapChart]);

const BACKDROP = "backdrop";
const NAMED_DOTS_MAX = 12;
const WIDE_TILES_MAX = 9;
/** How much of the series' colour the smallest figure gets. The legend's gradient begins there too. */
const LIGHTEST = 0.16;

interface Props extends PartsProps {
  whole?: Api["Place"];
  onDrawn: () => void;
}

export default function PlaceMap({ parts, figure, current, address, whole, onIntent, onDrawn }: Props): ReactNode {
  const [, navigate] = useLocation();
  const mode = useStore(theme);
  const { isWall } = address;
  const byCode = useMemo(() => new Map(parts.flatMap((part) => (part.place ? [[part.place.code, part]] : []))), [parts]);
  const layout = useMemo(
    () =>
      layOut(
        parts.flatMap((part) => part.place ?? []),
        whole,
      ),
    [parts, whole],
  );
  const known = [...byCode.values()].flatMap((part) => part.cell.value ?? []);
  const [low, high] = [Math.min(...known), Math.max(...known)];
  const option = useMemo((): EChartsOption => {
    const [surface, ink, full, marked] = [
      colour("--surface"),
      colour("--bs-body-color"),
      colour("--series-1"),
      colour("--series-2"),
    ];
    const blank = {
      areaColor: colour("--canvas"),
      borderColor: colour("--control-border"),
      borderWidth: 1,
      borderType: "dashed" as const,
    };
    const data = layout.shapes.map(([code]) => {
      const value = byCode.get(code)?.cell.value;
      const strength = value === undefined ? 0 : high > low ? LIGHTEST + ((1 - LIGHTEST) * (value - low)) / (high - low) : 0.5;
      const fill = value === undefined ? blank : { areaColor: color.lerp(strength, [surface, full]) };
      const label = { color: strength > 0.72 ? surface : ink, textBorderColor: fill.areaColor };
      const itemStyle = code === current ? { ...fill, borderColor: marked, borderWidth: 4 } : fill;
      return {
        name: code,
        value,
        itemStyle,
        label,
        emphasis: { label, itemStyle: { ...fill, borderColor: marked, borderWidth: 3 } },
      };
    });
    // The open place comes last, so that no neighbour covers its border.
    const shapes = layout.shapes.toSorted(([a], [b]) => Number(a === current) - Number(b === current));
    const words =
      (write: (part: Part) => string) =>
      ({ name }: { name: string }): string => {
        const part = byCode.get(name);
        return part ? write(part) : "";
      };
    const areCrowded = layout.dots > NAMED_DOTS_MAX;
    const areNarrow = layout.isSchematic && layout.shapes.length > WIDE_TILES_MAX;
    const fontSize = isWall ? 17 : 12;
    const caption = ({ name, cell }: Part): string => `${areCrowded ? "" : `${shortName(name)}\n`}${figureText(cell, formatOf(figure))}`;
    const backdrop = {
      name: BACKDROP,
      silent: true,
      itemStyle: { ...blank, borderType: "solid" as const },
      emphasis: { disabled: true },
    };
    return {
      tooltip: { trigger: "item" },
      series: {
        type: "map",
        ...defineMap("overview", layout.backdrop ? [[BACKDROP, layout.backdrop], ...shapes] : shapes, layout.aspect),
        silent: isWall,
        selectedMode: false,
        itemStyle: { borderColor: surface, borderWidth: 1.5 },
        label: {
          show: true,
          formatter: words(caption),
          fontSize,
          lineHeight: isWall ? 22 : 15,
          textBorderWidth: 2.5,
          ...(areNarrow && { width: 5.8 * fontSize, overflow: "truncate" }),
        },
        labelLayout: { hideOverlap: true },
        tooltip: { formatter: words(({ name, cell }) => `${name}\n${withReason(cell, withUnit(figure))}`) },
        data: [...data, backdrop],
      },
    };
    // The colours depend on the mode.
  }, [layout, byCode, figure, current, isWall, low, high, mode]);
  const blanks = new Set([...byCode.values()].flatMap(({ cell }) => (cell.value === undefined ? figureText(cell) : [])));
  const gaps = new Set([...byCode.values()].flatMap(({ cell }) => (cell.status === "partial" ? cell.reason : [])));
  const toOpen = (code: string): Api["Place"] | undefined => (byCode.get(code)?.isMissing ? undefined : byCode.get(code)?.place);
  const unplaced = byCode.size - layout.shapes.length;
  return (
    <>
      <div className="overview-canvas">
        <BareChart
          label={t(`${figure.title}地图，数字见排名`, `Map of ${figure.title}. The ranking has its numbers.`)}
          option={option}
          height="100%"
          onClick={({ name }) => toOpen(name) && navigate(address.to(opening(toOpen(name))))}
          onHover={({ name }) => onIntent(toOpen(name))}
          onDrawn={onDrawn}
        />
      </div>
      <p className="overview-legend">
        {high > low && (
          <span>
            {formatOf(figure)(low)} <i className="overview-scale" /> {withUnit(figure)(high)}
          </span>
        )}
        {known.length < byCode.size && (
          <span>
            <i className="overview-blank" /> {[...blanks].join(t("、", ", "))}
          </span>
        )}
        {gaps.size > 0 && <span>* {[...gaps].join(t("；", "; "))}</span>}
        {low === 0 && figure.ifZero && <span>{figure.ifZero}</span>}
        {layout.isSchematic && (
          <span>{t("尚未导入边界，方块不代表实际位置", "No outlines are loaded, so the tiles do not show real positions")}</span>
        )}
        {unplaced > 0 && <span>{t(`${unplaced} 处没有位置，见排名`, `${unplaced} without a position: see the ranking`)}</span>}
      </p>
    </>
  );
}
