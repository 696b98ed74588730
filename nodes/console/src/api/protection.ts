/** Changes that can uncover a danger. The user is asked before one does. */

import { t } from "../i18n";
import { Store } from "../store";
import { rpc, type Api, type Input, type Output } from "./client";

type Change = "Rules/Push" | "Models/Change" | "Sources/Set" | "Sources/Remove" | "Cluster/SetChannel" | "Imports/Undo"
  | "People/UndoCorrection" | "Feeds/SetDevice";

/** The change that waits for an answer. */
export const question = new Store<{ uncovered: Api["Uncovered"][]; answer: (isAccepted: boolean) => void } | undefined>(undefined);

/** As `rpc`. It throws if the user keeps the protection. */
export async function askFirst<C extends Change>(call: C, input: Input<C>): Promise<Output<C>> {
  const first = await rpc(call, { ...(input as object), ask_first: true } as Input<C>);
  const { uncovered } = first as Output<Change>;
  if (uncovered.length === 0) return first;
  const isAccepted = await new Promise<boolean>((answer) => question.set({ uncovered, answer }));
  question.set(undefined);
  if (!isAccepted) throw new Error(t("已取消，没有做任何修改。", "You cancelled, and nothing was changed."));
  return rpc(call, { ...(input as object), accept_uncovered: true } as Input<C>);
}
