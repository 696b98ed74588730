import { useState } from "react";

let count = 0;

/** A unique id for an element. Preact's own `useId` starts counting again inside a dialog. */
export const useId = (): string => useState(() => `id-${++count}`)[0];
