import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { request } from "../../api/client";
import { save } from "../../api/files";
import { language, t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { Document } from "../../ui/Document";
import { Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";

/** The portrait on one page of A4. */
export function Sheet({ residentKey }: { residentKey: string }): ReactNode {
  const read = (format: string): Promise<Response> =>
    request(`/v1/portrait/${encodeURIComponent(residentKey)}?format=${format}&language=${language}`);
  const html = useQuery({ queryKey: ["sheet", residentKey], queryFn: async () => (await read("html")).text() });
  const download = async (): Promise<void> => save(await (await read("pdf")).blob(), `${residentKey}.pdf`);
  const title = t("居民画像单页", "The portrait on one page");
  return (
    <Panel
      title={title}
      actions={
        <ActionButton variant="secondary" run={download}>
          {t("下载 PDF", "Download PDF")}
        </ActionButton>
      }
    >
      <Loaded query={html}>{(text) => <Document html={text} title={title} />}</Loaded>
    </Panel>
  );
}
