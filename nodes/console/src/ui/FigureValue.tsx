/** Shows a figure with its status. */

import type { ReactNode } from "react";
import { figureText, type Figure } from "./figures";
import "./FigureValue.css";

interface Props {
  figure: Figure;
  format?: (value: number) => string;
  unit?: string;
  className?: string;
}

/** An incomplete figure gets a star. Whoever has room puts its `FigureReason` beside it. */
export function FigureValue({ figure, format, unit, className = "" }: Props): ReactNode {
  return (
    <span className={`figure-${figure.status} ${className}`} title={figure.reason || undefined}>
      {figureText(figure, format, "")}
      {unit && figure.value !== undefined && <small> {unit}</small>}
    </span>
  );
}

export function FigureReason({ figure, className = "" }: Pick<Props, "figure" | "className">): ReactNode {
  return figure.reason && <small className={`figure-reason figure-reason-${figure.status} ${className}`}>{figure.reason}</small>;
}
