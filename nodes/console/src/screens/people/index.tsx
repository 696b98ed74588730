import "./people.css";

import type { ReactNode } from "react";
import { useRoute } from "wouter";
import { Resident } from "./Resident";
import { Search } from "./Search";

export default function People(): ReactNode {
  const [, route] = useRoute<{ key: string; part?: string }>("/people/:key/:part?");
  if (!route) return <Search />;
  // The router has decoded everything but the characters that are reserved in addresses.
  const key = route.key.replace(/%[2-4][0-9A-F]/g, decodeURIComponent);
  return <Resident key={key} residentKey={key} part={route.part} />;
}
