/** Every text is written in both languages where it is used, so neither can be incomplete. */

export type Language = "zh" | "en";

const STORED = "hearth.language";

export const language: Language = localStorage.getItem(STORED) === "en" ? "en" : "zh";
export const locale = language === "zh" ? "zh-CN" : "en-GB";

export function t(zh: string, en: string): string {
  return language === "zh" ? zh : en;
}

/** Looks up the label of a code. A code that this version does not know is shown as it is. */
export function labels(known: Record<string, string>): (code: string) => string {
  return (code) => (Object.hasOwn(known, code) ? (known[code] ?? code) : code);
}

/** It takes a reload, because modules translate their constants when they are loaded. */
export function storeOtherLanguage(): void {
  localStorage.setItem(STORED, language === "zh" ? "en" : "zh");
}
