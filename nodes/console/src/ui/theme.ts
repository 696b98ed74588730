import { Store } from "../store";

const STORED = "hearth.theme";
const preferred = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";

export const theme = new Store(localStorage.getItem(STORED) ?? preferred);

const apply = (): void => document.documentElement.setAttribute("data-bs-theme", theme.get());
theme.subscribe(apply);
apply();

export function switchTheme(): void {
  theme.set(theme.get() === "dark" ? "light" : "dark");
  localStorage.setItem(STORED, theme.get());
}

/** The value of a colour variable of `theme.css`, such as `--series-1`, for what is drawn on a canvas. */
export function colour(variable: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(variable).trim();
}
