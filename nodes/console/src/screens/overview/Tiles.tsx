import type { ReactNode } from "react";
import { Link } from "wouter";
import { locale, t } from "../../i18n";
import { cellText, headingOf, namedRows, numberOf, type Cell, type NamedRow } from "../../ui/figures";
import { percent } from "../../ui/format";
import { Sparkline } from "../../ui/Sparkline";
import type { Address } from "./address";
import { figureText, KEY_FIGURES, RESIDENTS, RESIDENTS_ALONE, type KeyFigure } from "./keyFigures";
import { countOf, totalOf, type Answers, type View } from "./view";

/** A month that has only begun is left out. */
function Months({ months, figure: { measure, isFlow } }: { months: NamedRow[]; figure: KeyFigure }): ReactNode {
  const values = months.map((month) => (month(`${measure}_status`).value === "ok" ? numberOf(month(measure)) : undefined));
  return <Sparkline values={values} fromZero={isFlow} />;
}

const monthName = (day = ""): string => day && new Date(day).toLocaleDateString(locale, { month: "short", timeZone: "UTC" });

function comparison(figure: KeyFigure, month: NamedRow | undefined, isRounded = false): string {
  if (!month) return "";
  const change = numberOf(month(`${figure.measure}_change`));
  const before = month(`${figure.measure}_previous`);
  // The change between two rounded figures is mostly their rounding.
  const about = isRounded && numberOf(before) !== undefined ? "≈" : "";
  if (change === undefined || isRounded) return `${t("上月", "Month before:")} ${about}${figureText(figure, before)}`;
  if (change === 0) return t("与上月持平", "Same as the month before");
  const size = `${change > 0 ? "▲" : "▼"} ${Math.abs(change) < 0.0005 ? `< ${percent(0.001)}` : percent(Math.abs(change))}`;
  return t(`较上月 ${size}`, `${size} in a month`);
}

interface TileProps {
  figure: KeyFigure;
  cell: Cell;
  isChosen: boolean;
  address: Address;
  span?: string;
  /** It is rounded, and the figures beside it are not. */
  isRough?: boolean;
  note?: string;
  children?: ReactNode;
}

function Tile({ figure, cell, isChosen, address, span, isRough, note, children }: TileProps): ReactNode {
  const isKnown = numberOf(cell) !== undefined;
  const content = (
    <>
      <span className="overview-caption">
        {figure.title} {span && <small>{span}</small>}
      </span>
      <span className={isKnown ? "overview-value" : "overview-value overview-absent"}>
        {isKnown && isRough && "≈"}
        {figureText(figure, cell)} {isKnown && <small>{figure.unit}</small>}
      </span>
      <span className="overview-note">{note}</span>
      {children}
    </>
  );
  const shared = { className: "panel overview-tile", "data-figure": figure.measure, "aria-current": isChosen || undefined };
  return address.isWall ? (
    <div {...shared}>{content}</div>
  ) : (
    <Link {...shared} to={address.to({ figure: figure.measure })}>
      {content}
    </Link>
  );
}

/** The key figures of a place. Each is a link that makes it the figure of the map, the ranking and the trend. */
export function Tiles({ view, trend, address }: { view: View; trend?: Answers; address: Address }): ReactNode {
  const { answers, parts } = view;
  if (!answers) {
    const isAlone = address.figure.measure === RESIDENTS_ALONE.measure;
    const grid = parts.path.at(-1);
    return (
      <div className="overview-tiles">
        {[RESIDENTS, RESIDENTS_ALONE].map((figure) => (
          <Tile
            key={figure.measure}
            figure={figure}
            address={address}
            cell={{ value: grid && countOf(grid, figure) }}
            isChosen={isAlone === (figure === RESIDENTS_ALONE)}
          />
        ))}
      </div>
    );
  }
  return (
    <div className="overview-tiles">
      {KEY_FIGURES.map((figure) => {
        const [figures, past] = [answers[figure.measure], trend?.[figure.measure]];
        if (!figures) return null;
        const [total, months, status] = [totalOf(figures), past ? namedRows(past) : [], `${figure.measure}_status`];
        // The line above the tiles gives the day of the first. Any other span is named here.
        const month = monthName(figures.parameters.until);
        const isRough = figures.protected && !answers.elders?.protected;
        const span = figure.isFlow || isRough ? month : undefined;
        const cell = total?.(figure.measure) ?? { isHidden: figures.protected };
        const reason = total && !cell.isHidden ? cellText(total(status), headingOf(figures, status)) : "";
        const refusal = figures.columns.length === 0 && t("有区未发布此类数据", "A district withholds it");
        const caveat = numberOf(cell) === 0 && figure.ifZero;
        return (
          <Tile
            key={figure.measure}
            figure={figure}
            address={address}
            cell={cell}
            isChosen={figure === address.figure}
            span={span}
            isRough={isRough}
            note={numberOf(cell) === undefined ? refusal || reason : caveat || comparison(figure, months.at(-1), past?.protected)}
          >
            <Months months={months} figure={figure} />
          </Tile>
        );
      })}
    </div>
  );
}
