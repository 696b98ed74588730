import type { ReactNode } from "react";
import "./Sparkline.css";

/** A small line without axes. It has a gap where a value is unknown. */
export function Sparkline({ values, fromZero }: { values: (number | undefined)[]; fromZero?: boolean }): ReactNode {
  const known = values.filter((value) => value !== undefined);
  const [low, high] = [fromZero ? 0 : Math.min(...known), Math.max(...known)];
  const path = values.map((value, at) => {
    if (value === undefined) return "";
    const y = high > low ? 22 - (20 * (value - low)) / (high - low) : 12;
    return `${values[at - 1] === undefined ? "M" : "L"}${2 + (96 * at) / (values.length - 1)} ${y}h0`;
  });
  return (
    <svg className="sparkline" viewBox="0 0 100 24" preserveAspectRatio="none" aria-hidden>
      <path d={known.length > 1 ? path.join("") : ""} />
    </svg>
  );
}
