import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import { json, request } from "../../api/client";
import { can } from "../../api/session";

export interface Summary {
  residents: number;
  dwellings: number;
  devices: number;
  events_total: number;
  events_per_s: number;
  alerts_closed: number;
  /** The page of a person's telephone number at a site that keeps them elsewhere, with `{key}` for the person. */
  directory: string | null;
  events_recent: { event_id: string; device_id: string; kind: string; value: number | null; ts: number }[];
}

/** Without an interval it is read once. */
export function useSummary(refetchInterval?: number): UseQueryResult<Summary> {
  return useQuery({
    queryKey: ["summary", refetchInterval],
    queryFn: () => json<Summary>(request("/v1/summary")),
    enabled: can("see_cases"),
    staleTime: refetchInterval ?? "static",
    refetchInterval,
  });
}
