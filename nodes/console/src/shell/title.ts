import { Store } from "../store";

/** Stands before the page's title in the browser's tab, such as the number of cases that ring. */
export const titlePrefix = new Store("");
