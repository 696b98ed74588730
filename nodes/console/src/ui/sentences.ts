/** Puts the node's errors and notes into the user's words, by the catalogue that the README of `handlers` describes. */

import catalogue from "../../../api/handlers/messages.json";
import { ApiError } from "../api/client";
import { language } from "../i18n";
import { yuan } from "./format";

const PLACEHOLDER = /\{(?:\*|[a-z]*)\}/g;

export interface Translator {
  /** A note in a response or a stored history. An unknown one stays as it is. */
  say: (text: string) => string;
  /** The node's refusal in the user's words, by its code. */
  reword: (error: unknown) => unknown;
  /** Throws that. */
  refuse: (error: unknown) => never;
}

/** `inChinese` defines further placeholders, such as `{work}`, by how their text is put into Chinese. */
export function translator(
  subject: keyof typeof catalogue.subjects,
  inChinese: Record<string, (text: string) => string> = {},
): Translator {
  const messages: { code?: string; text: string; zh: string; en?: string }[] = catalogue.subjects[subject];
  const rules = messages.map(({ code, text, zh, en }) => {
    const literals = text.split(PLACEHOLDER).map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"));
    let count = 0;
    const wording = language === "zh" ? zh : (en ?? text.replace(PLACEHOLDER, () => `$${++count}`));
    const fill = (parts: string[]): string =>
      wording.replace(/\$(\d)/g, (_, place: string) => {
        const [part = "", kind = ""] = [parts[Number(place) - 1], text.match(PLACEHOLDER)?.[Number(place) - 1]];
        if (kind === "{*}") return say(part);
        if (kind === "{fen}") return yuan(Number(part));
        return language === "zh" ? (inChinese[kind.slice(1, -1)]?.(part) ?? part) : part;
      });
    const isVerbatim = language === "en" && !en && !/\{(\*|fen)\}/.test(text);
    return { code, fill, isVerbatim, matcher: new RegExp(`^${literals.join("(.*?)")}$`, "s") };
  });
  function say(text: string): string {
    for (const { matcher, fill } of rules) {
      const match = matcher.exec(text);
      if (match) return fill(match.slice(1));
    }
    return text;
  }
  function reword(error: unknown): unknown {
    if (!(error instanceof ApiError && error.body)) return error;
    const { status, body } = error;
    const known = rules.find(({ code }) => code && code === body.error_code);
    if (known?.isVerbatim) return error;
    // An error with a general code may consist of notes.
    const text = known ? known.fill(body.arguments) : say(error.message);
    return text === error.message ? error : new ApiError(status, text);
  }
  function refuse(error: unknown): never {
    throw reword(error);
  }
  return { say, reword, refuse };
}

const common = translator("common");

/** An error or a note that can come on any screen. */
export function explain(problem: unknown): string {
  const worded = common.reword(problem);
  return worded instanceof Error ? worded.message : common.say(String(worded));
}

export const generalError = (code: keyof typeof catalogue.general): string => catalogue.general[code][language];
