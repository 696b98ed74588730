import { createContext, type ReactNode } from "react";
import { Button, Spinner } from "react-bootstrap";
import { ApiError } from "../api/client";
import { t } from "../i18n";
import { number, timeWithSeconds } from "./format";
import { errorHeadline, errorText } from "./sentences";

/** A failure, with the node's own explanation. */
export function Problem({ error, retry }: { error: unknown; retry?: () => unknown }): ReactNode {
  return (
    <div role="alert" className="alert alert-danger problem">
      <strong>{errorHeadline(error)}</strong>
      <div>{errorText(error)}</div>
      {retry && (
        <Button size="sm" variant="secondary" className="mt-2" onClick={() => retry()}>
          {t("重试", "Try again")}
        </Button>
      )}
    </div>
  );
}

export function Waiting(): ReactNode {
  return (
    <div role="status" className="waiting">
      <Spinner size="sm" aria-hidden /> {t("正在加载…", "Loading…")}
    </div>
  );
}

/** The query that is being shown. If it has more pages, a table reads them before it searches or sorts. */
export const PagesContext = createContext<{ error?: unknown; hasNextPage?: boolean; isFetching?: boolean; fetchNextPage?: () => unknown }>({});

interface Query<T> {
  data: T | undefined;
  error: unknown;
  dataUpdatedAt: number;
  refetch: () => unknown;
}

/** Shows a query's data. If reading it again fails, the old data is marked as old; after a refusal it is removed. */
export function Loaded<T>({ query, children }: { query: Query<T>; children: (data: T) => ReactNode }): ReactNode {
  const { data, error } = query;
  const isTransient = error instanceof ApiError && error.isTransient;
  if (error && (data === undefined || !isTransient)) {
    return <Problem error={error} retry={isTransient ? query.refetch : undefined} />;
  }
  if (data === undefined) return <Waiting />;
  const readAt = timeWithSeconds(query.dataUpdatedAt * 1000);
  return (
    <>
      {isTransient && (
        <p role="status" className="alert alert-warning py-1">
          {t(`无法更新。以下是 ${readAt} 的数据。`, `Could not update. This is how it was at ${readAt}.`)}
        </p>
      )}
      <PagesContext.Provider value={query}>{children(data)}</PagesContext.Provider>
    </>
  );
}

interface Pages {
  data?: { left_out: number }[];
  hasNextPage: boolean;
  isFetchingNextPage: boolean;
  fetchNextPage: () => unknown;
}

/** Reads the next page of `usePages`, and says how many items are not shown yet. */
export function More({ query }: { query: Pages }): ReactNode {
  const left = number(query.data?.at(-1)?.left_out);
  return (
    query.hasNextPage && (
      <Button variant="secondary" className="mt-3" disabled={query.isFetchingNextPage} onClick={() => query.fetchNextPage()}>
        {t(`显示更多（还有 ${left} 条）`, `Show more (${left} left)`)}
      </Button>
    )
  );
}
