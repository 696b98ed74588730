/** Bar and line charts, with a legend. The overview's first screen does without their code. */

import { BarChart, LineChart } from "echarts/charts";
import { GridSimpleComponent, LegendPlainComponent } from "echarts/components";
import { use } from "echarts/core";

use([BarChart, LineChart, GridSimpleComponent, LegendPlainComponent]);

export { BareChart as Chart } from "./BareChart";
