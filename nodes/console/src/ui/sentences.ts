/** The node explains itself in English, and sometimes names a command. This puts such sentences into the user's words. */

import { ApiError } from "../api/client";
import { language } from "../i18n";
import { yuan } from "./format";

/**
 * A sentence of the node, its Chinese, and its English if that has to differ. In the first, `{}` matches any text,
 * `{*}` text that is translated in turn, and `{fen}` an amount. The others refer to these as `$1` to `$9`.
 */
export type Sentence = readonly [pattern: string, zh: string, en?: string];

const PLACEHOLDER = /\{(?:\*|[a-z]*)\}/g;

export interface Translator {
  /** The first sentence that matches wins. An unknown one stays as it is. */
  say: (text: string) => string;
  /** The node's refusal in the user's words. */
  reword: (error: unknown) => unknown;
  /** Throws that. */
  refuse: (error: unknown) => never;
}

/** `inChinese` defines further placeholders, such as `{work}`, by how their text is put into Chinese. */
export function translator(sentences: readonly Sentence[], inChinese: Record<string, (text: string) => string> = {}): Translator {
  const rules = sentences.map(([pattern, zh, en]) => {
    const literals = pattern.split(PLACEHOLDER).map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
    let count = 0;
    const wording = language === "zh" ? zh : (en ?? pattern.replace(PLACEHOLDER, () => `$${++count}`));
    return { matcher: new RegExp(`^${literals.join("(.*?)")}$`, "s"), kinds: pattern.match(PLACEHOLDER) ?? [], wording };
  });
  function say(text: string): string {
    for (const { matcher, kinds, wording } of rules) {
      const match = matcher.exec(text);
      if (!match) continue;
      return wording.replace(/\$(\d)/g, (_, place: string) => {
        const [part = "", kind = ""] = [match[Number(place)], kinds[Number(place) - 1]];
        if (kind === "{*}") return say(part);
        if (kind === "{fen}") return yuan(Number(part));
        return language === "zh" ? (inChinese[kind.slice(1, -1)]?.(part) ?? part) : part;
      });
    }
    return text;
  }
  const reword = (error: unknown): unknown =>
    error instanceof ApiError ? new ApiError(error.status, say(error.message)) : error;
  function refuse(error: unknown): never {
    throw reword(error);
  }
  return { say, reword, refuse };
}
