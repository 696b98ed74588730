import { useRef, useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { t } from "../i18n";

const STYLE_SHEET = /<style>([^]*?)<\/style>/g;

/**
 * A page that the node has rendered, such as a report or a letter, in a frame that runs no scripts. The frame inherits
 * the ban on inline styles, so the page's styles are applied through the object model.
 */
export function Document({ html, title }: { html: string; title: string }): ReactNode {
  const frame = useRef<HTMLIFrameElement>(null);
  const [height, setHeight] = useState(400);
  function applyStyles(): void {
    const view = frame.current?.contentWindow as typeof window | null;
    if (!view) return;
    const sheet = new view.CSSStyleSheet();
    sheet.replaceSync(Array.from(html.matchAll(STYLE_SHEET), (match) => match[1]).join("\n"));
    view.document.adoptedStyleSheets = [sheet];
    for (const element of view.document.querySelectorAll<HTMLElement>("[data-style]")) {
      element.style.cssText = element.dataset.style ?? "";
    }
    const root = view.document.documentElement;
    new ResizeObserver(() => setHeight(root.offsetHeight + 24)).observe(root);
  }
  const plain = html.replace(STYLE_SHEET, "").replace(/(<[^<>]*) style="/g, '$1 data-style="');
  return (
    <>
      <iframe ref={frame} title={title} className="document" sandbox="allow-same-origin allow-modals" srcDoc={plain} style={{ height }} onLoad={applyStyles} />
      <Button variant="secondary" onClick={() => frame.current?.contentWindow?.print()}>{t("打印", "Print")}</Button>
    </>
  );
}
