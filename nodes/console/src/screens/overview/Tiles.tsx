import type { ReactNode } from "react";
import { Link } from "wouter";
import { locale, t } from "../../i18n";
import { namedRows, unknownFigure, withReason, type Figure, type NamedRow } from "../../ui/figures";
import { FigureReason, FigureValue } from "../../ui/FigureValue";
import { percent } from "../../ui/format";
import { Sparkline } from "../../ui/Sparkline";
import type { Address } from "./address";
import { formatOf, KEY_FIGURES, RESIDENTS, RESIDENTS_ALONE, type KeyFigure } from "./keyFigures";
import { countOf, totalFigure, type Answers, type View } from "./view";

/** A month that has only begun is left out. */
function Months({ months, figure: { measure, isFlow } }: { months: NamedRow[]; figure: KeyFigure }): ReactNode {
  const values = months.map((month) => month.figure(measure)).map(({ status, value }) => (status === "ok" ? value : undefined));
  return <Sparkline values={values} fromZero={isFlow} />;
}

const monthName = (day = ""): string => day && new Date(day).toLocaleDateString(locale, { month: "short", timeZone: "UTC" });

function comparison(figure: KeyFigure, month: NamedRow | undefined, isRounded = false): string {
  if (!month) return "";
  const [change, before] = [month.figure(`${figure.measure}_change`).value, month.figure(`${figure.measure}_previous`)];
  // The change between two rounded or incomplete figures is mostly their error.
  if (change === undefined || isRounded || before.status !== "ok") {
    const reason = before.status === "partial" ? t("不完整", "incomplete") : "";
    return `${t("上月", "Month before:")} ${withReason({ ...before, isRounded, reason }, formatOf(figure))}`;
  }
  if (change === 0) return t("与上月持平", "Same as the month before");
  const size = `${change > 0 ? "▲" : "▼"} ${Math.abs(change) < 0.0005 ? `< ${percent(0.001)}` : percent(Math.abs(change))}`;
  return t(`较上月 ${size}`, `${size} in a month`);
}

interface TileProps {
  figure: KeyFigure;
  cell: Figure;
  isChosen: boolean;
  address: Address;
  span?: string;
  note?: string;
  children?: ReactNode;
}

function Tile({ figure, cell, isChosen, address, span, note, children }: TileProps): ReactNode {
  const className = cell.value === undefined ? "overview-value overview-absent" : "overview-value";
  const content = (
    <>
      <span className="overview-caption">
        {figure.title} {span && <small>{span}</small>}
      </span>
      <FigureValue figure={cell} format={formatOf(figure)} unit={figure.unit} className={className} />
      {cell.status !== "hidden" && <FigureReason figure={cell} />}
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
            cell={grid ? countOf(grid, figure) : unknownFigure()}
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
        const [cell, months] = [totalFigure(answers, figure), past ? namedRows(past) : []];
        // The line above the tiles gives the day of the first. Any other span is named here.
        const month = monthName(figures.parameters.until);
        const span = figure.isFlow || cell.isRounded ? month : undefined;
        const caveat = cell.value === 0 && figure.ifZero;
        return (
          <Tile
            key={figure.measure}
            figure={figure}
            address={address}
            cell={cell}
            isChosen={figure === address.figure}
            span={span}
            note={cell.value === undefined ? "" : caveat || comparison(figure, months.at(-1), past?.protected)}
          >
            <Months months={months} figure={figure} />
          </Tile>
        );
      })}
    </div>
  );
}
