import { translator } from "../../ui/sentences";
import { actionLabel, seconds } from "./phrases";
import { workLabel } from "./words";

const actions = (codes: string): string => codes.split(", ").map(actionLabel).join("、");

export const { refuse } = translator(
  [
    ["cannot {actions} alert {} in state {work}: {}; possible now: {actions}", "现在是“$3”，不能$1；可以：$5"],
    ["cannot {actions} alert {} in state {work}: {}", "现在是“$3”，不能$1"],
    ["closing needs an outcome{}", "办结需要填写结果"],
    ["say who has it in hand from now on{}", "请填写转给谁"],
    ["say who acts{}", "请填写处置人"],
    [
      "alert {} may be silenced for {seconds} seconds from the first time on, {} seconds ago: for {seconds} more{}",
      "本条最多静默$2，还剩$4",
    ],
    ["alert {} may be silenced for {seconds} seconds{}", "本条最多静默$2"],
    ["{} may not hear of alert {}", "$1不能接手：居民未同意告知此人"],
    ['no alert "{}"{}', "没有预警“$1”"],
    ["alert {} is closed: merge into an open one", "$1已办结，请并入未办结的预警"],
    ["an alert cannot be merged into itself", "不能并入本条自己"],
  ],
  { actions, work: workLabel, seconds },
);
