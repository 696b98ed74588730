import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { FigureReason, FigureValue } from "../../ui/FigureValue";
import { shortName } from "../../ui/places";
import { opening, type Address } from "./address";
import { formatOf, type KeyFigure } from "./keyFigures";
import type { Part } from "./view";

export interface PartsProps {
  parts: Part[];
  figure: KeyFigure;
  /** The code of the part that is open, if one is. */
  current: string;
  address: Address;
  /** The user is about to open this place. */
  onIntent: (place?: Api["Place"]) => void;
}

/** Everything that a click on the map does can be done here too. */
export function Ranking({ parts, figure, current, address, onIntent }: PartsProps): ReactNode {
  const values = parts.map((part) => (part.place ? part.cell.value : undefined));
  const largest = values[0] || 1;
  return (
    <ol className="overview-ranking overview-scroll" tabIndex={address.isWall ? 0 : undefined}>
      {parts.map(({ place, name, cell, isMissing }, at) => {
        const value = values[at];
        const row = (
          <>
            <span className="overview-rank">{value === undefined ? "" : values.indexOf(value) + 1}</span>
            <span className="overview-name" title={name}>
              {shortName(name)}
            </span>
            <span className="overview-bar">
              <span style={{ width: `${(100 * Math.max(value ?? 0, 0)) / largest}%` }} />
            </span>
            <FigureReason figure={cell} />
            <FigureValue figure={cell} format={formatOf(figure)} className="numeric" />
          </>
        );
        const isCurrent = place?.code === current || undefined;
        const intend = (): void => onIntent(place);
        return (
          <li key={place?.code ?? name}>
            {place && !isMissing && !address.isWall ? (
              <Link
                to={address.to(opening(place))}
                aria-current={isCurrent}
                onMouseEnter={intend}
                onFocus={intend}
                onMouseLeave={() => onIntent()}
              >
                {row}
              </Link>
            ) : (
              <div aria-current={isCurrent}>{row}</div>
            )}
          </li>
        );
      })}
    </ol>
  );
}
