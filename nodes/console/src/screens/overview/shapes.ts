/** Where places are drawn: by their outlines, as dots at their coordinates, or else as tiles in the order of their codes. */

import type { Api } from "../../api/client";
import { circle, extent, parseOutline, rectangle, type NamedShape, type Point, type Shape } from "../../ui/geometry";

export interface Layout {
  shapes: NamedShape[];
  /** The outline of the place that they are parts of. */
  backdrop?: Shape;
  aspect: number;
  /** How many of the shapes are dots. */
  dots: number;
  isSchematic: boolean;
}

function tiles(places: Api["Place"][]): Layout {
  const columns = Math.ceil(Math.sqrt(places.length));
  const shapes = places
    .map((place) => place.code)
    .sort()
    .map((code, at): NamedShape => {
      const [x, y] = [1.4 * (at % columns), -Math.floor(at / columns)];
      return [code, rectangle([x, y], [x + 1.36, y + 0.96])];
    });
  return { shapes, aspect: 1, dots: 0, isSchematic: true };
}

/** ECharts would put the label on the largest piece. */
function middle(shape: Shape): Point {
  const { low, high } = extent(shape.flat(2));
  return [(low[0] + high[0]) / 2, (low[1] + high[1]) / 2];
}

export function layOut(places: Api["Place"][], whole: Api["Place"] | undefined): Layout {
  const outlined: Layout["shapes"] = [];
  const dots: [string, Point][] = [];
  for (const { kind, code, outline, lon, lat } of places) {
    const shape = parseOutline(outline);
    if (shape) outlined.push([code, shape, kind === "district" && shape.length > 1 ? middle(shape) : undefined]);
    else if (lon !== undefined && lat !== undefined) dots.push([code, [lon, lat]]);
  }
  if (2 * (outlined.length + dots.length) <= places.length) return tiles(places);
  const backdrop = parseOutline(whole?.outline ?? "");
  const corners = [backdrop ?? [], ...outlined.map(([, shape]) => shape)].flat(3);
  const { low, high, aspect } = extent([...corners, ...dots.map(([, point]) => point)]);
  const size = Math.max((high[0] - low[0]) * aspect, high[1] - low[1]) || 1;
  const radius = size / Math.max(16, 4.5 * Math.sqrt(places.length));
  const circles = dots.map(([code, point]): NamedShape => [code, circle(point, radius, aspect), point]);
  return { shapes: [...outlined, ...circles], backdrop, aspect, dots: dots.length, isSchematic: false };
}
