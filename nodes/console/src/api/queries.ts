/** Reading from the API in components. Show a query with `Loaded`, which handles waiting, refusals and old data. */

import { QueryClient, useInfiniteQuery, useQuery, type UseQueryResult } from "@tanstack/react-query";
import { ApiError, rpc, type Call, type Input, type Output } from "./client";

export const queries = new QueryClient({
  defaultOptions: {
    queries: {
      // The browser's idea of being online says nothing about an intranet.
      networkMode: "always",
      staleTime: 2000,
      retry: (failures, error) => failures < 2 && error instanceof ApiError && error.isTransient,
    },
  },
});

export interface QueryOptions {
  enabled?: boolean;
  /** Milliseconds between reads while the page is visible. */
  refetchInterval?: number;
  staleTime?: number;
}

export function useRpc<C extends Call>(call: C, input: Input<C>, options: QueryOptions = {}): UseQueryResult<Output<C>> {
  return useQuery({ queryKey: [call, input], queryFn: () => rpc(call, input), ...options });
}

/** A list that is paged by `behind`. Its data are the pages that were read so far; `More` reads the next. */
export function usePages<C extends Call>(call: C, input: Input<C>, options: QueryOptions = {}) {
  return useInfiniteQuery({
    queryKey: [call, input, "pages"],
    queryFn: ({ pageParam }) => rpc(call, { ...(input as object), behind: pageParam } as Input<C>),
    initialPageParam: "",
    getNextPageParam: (page) => (page as { behind?: string }).behind || undefined,
    select: (data) => data.pages,
    ...options,
  });
}

/** Reads again whatever is on the screen, after a write. */
export function refresh(): Promise<void> {
  return queries.invalidateQueries({ predicate: (query) => !query.isStatic() });
}
