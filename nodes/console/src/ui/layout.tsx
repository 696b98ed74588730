/** The parts that every screen is built from. */

import { useEffect, type ReactNode } from "react";
import { Modal } from "react-bootstrap";
import { Link, useLocation } from "wouter";
import { t } from "../i18n";
import { Store } from "../store";
import { useId } from "./id";

/** The title of the open page, for the browser's tab. */
export const pageTitle = new Store("");

interface Titled {
  title: string;
  /** Buttons and filters beside the title. */
  actions?: ReactNode;
  children: ReactNode;
}

/** A page with its one `h1`. */
export function Page({ title, actions, children }: Titled): ReactNode {
  useEffect(() => pageTitle.set(title), [title]);
  return (
    <div className="page">
      <div className="heading">
        <h1>{title}</h1>
        <div className="actions">{actions}</div>
      </div>
      {children}
    </div>
  );
}

/** A card with an `h2`. Put several into `<div className="columns">` to have them side by side where there is room. */
export function Panel({ title, actions, children, className = "" }: Titled & { className?: string }): ReactNode {
  return (
    <section className={`panel ${className}`}>
      <div className="heading">
        <h2>{title}</h2>
        {actions && <div className="actions">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

/** Links to the parts of a screen. An entry that is `false` is left out. */
export function Tabs({ tabs }: { tabs: ({ to: string; title: string } | false)[] }): ReactNode {
  const [path] = useLocation();
  const shown = tabs.filter((tab) => tab !== false);
  const matching = shown.filter(({ to }) => `${path}/`.startsWith(`${to.split("?")[0]}/`));
  const open = matching.sort((a, b) => b.to.length - a.to.length)[0];
  return (
    <nav aria-label={t("本页栏目", "Sections")} className="nav nav-underline tabs">
      {shown.map((tab) => (
        <Link key={tab.to} to={tab.to} className={`nav-link ${tab === open ? "active" : ""}`} aria-current={tab === open ? "page" : undefined}>
          {tab.title}
        </Link>
      ))}
    </nav>
  );
}

/** Says that there is nothing, and in `children` what to do first. */
export function Empty({ title, children }: { title: string; children?: ReactNode }): ReactNode {
  return (
    <div className="empty">
      <p className="fw-semibold">{title}</p>
      {children}
    </div>
  );
}

export type Tone = "danger" | "warning" | "success" | "info" | "secondary";

/** A state in a word. The colour only repeats what the word says. */
export function Tag({ tone = "secondary", children }: { tone?: Tone; children: ReactNode }): ReactNode {
  return <span className={`tag bg-${tone}-subtle text-${tone}-emphasis`}>{children}</span>;
}

/** Labels with their values. An entry that is `false` is left out. */
export function Facts({ facts }: { facts: ([string, ReactNode] | false)[] }): ReactNode {
  return (
    <dl className="facts">
      {facts.filter((fact) => fact !== false).map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** A modal dialog, open for as long as it is rendered. */
export function Dialog({ title, onClose, wide, children }: Omit<Titled, "actions"> & { onClose: () => void; wide?: boolean }): ReactNode {
  const id = useId();
  return (
    <Modal show animation={false} onHide={onClose} aria-labelledby={id} size={wide ? "xl" : undefined} fullscreen="sm-down">
      <Modal.Header closeButton closeLabel={t("关闭", "Close")}>
        <h2 id={id} className="m-0">{title}</h2>
      </Modal.Header>
      <Modal.Body>{children}</Modal.Body>
    </Modal>
  );
}
