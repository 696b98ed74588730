/** The steps of a rollout. Each says what it does and takes a reason. The node decides whether it is allowed. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { askFirst } from "../../api/protection";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { Field, Form, useDraft } from "../../ui/forms";
import { Dialog } from "../../ui/layout";
import { Gates } from "./Comparison";
import { activeOf, type Version } from "./versions";
import { actionLabel, modelLabel } from "./words";

interface Step {
  action: string;
  /** By default the action's. */
  title?: string;
  effect: string;
  /** The states in which it is offered. A step without them concerns the whole model. */
  from?: string[];
  needsActive?: boolean;
  share?: { usual: number; most: number };
  isGated?: boolean;
  isGrave?: boolean;
}

const BACK_TO_APPROVED = t(
  "此版本回到“已批准”，全部评分由在用版本给出。",
  "The version returns to approved, and the active one gives all scores.",
);

const VERSION_STEPS: Step[] = [
  {
    action: "approve",
    from: ["validated"],
    effect: t(
      "批准表示您已看过模型说明和校验结果。此后指名调用此版本的程序可以使用它，日常评分不受影响。",
      "You confirm that you have read the card and the validation. Callers that name this version can then use it; nothing else changes.",
    ),
  },
  {
    action: "shadow",
    from: ["approved", "shadow", "canary"],
    needsActive: true,
    share: { usual: 100, most: 100 },
    effect: t(
      "此版本在后台对同样的对象评分，只用于和在用版本对比，不影响任何人。原来的影子版本回到“已批准”。",
      "The version scores the same rows in the background, only for comparison. An earlier shadow returns to approved.",
    ),
  },
  {
    action: "canary",
    from: ["approved", "shadow", "canary"],
    needsActive: true,
    share: { usual: 10, most: 99 },
    isGated: true,
    effect: t(
      "这一比例的对象改由此版本正式评分，其余不变。提高比例时，已在其中的对象不会换回。",
      "This share of the entities gets its real scores from this version. An entity stays with it as the share grows.",
    ),
  },
  {
    action: "activate",
    from: ["approved", "shadow", "canary"],
    isGated: true,
    effect: t(
      "全部评分立即改由此版本给出。原在用版本回到“已批准”，可随时回滚。",
      "This version gives all scores from now on. The one before it returns to approved, and you can roll back to it.",
    ),
  },
  { action: "shadow", title: t("结束影子", "End shadow"), from: ["shadow"], effect: BACK_TO_APPROVED },
  { action: "canary", title: t("结束灰度", "End canary"), from: ["canary"], effect: BACK_TO_APPROVED },
  {
    action: "retire",
    from: ["pushed", "validated", "approved", "shadow", "canary", "active", "refused"],
    isGrave: true,
    effect: t(
      "退役不可撤销。文件会保留，以便复算过去的决定。若退役的是在用版本，此模型将不再评分。",
      "This is permanent. The files stay so that decisions can be replayed. Retiring the active version leaves the model without scores.",
    ),
  },
];

/** A rollback ends a running canary, and otherwise returns to the earlier version. It is not offered without either. */
function rollback(versions: Version[]): Step[] {
  const [active, canary] = [activeOf(versions), versions.find((each) => each.state === "canary")];
  if (!active || !(canary || active.previous)) return [];
  const effect = canary
    ? t(
        `立即结束版本 ${canary.version} 的灰度（${canary.share}%）。在用版本 ${active.version} 不变，并给出全部评分。`,
        `The canary of version ${canary.version} (${canary.share}%) ends at once. Version ${active.version} stays active and gives all scores.`,
      )
    : t(
        `立即由版本 ${active.previous} 换下在用版本 ${active.version}，不受门槛限制。`,
        `Version ${active.previous} takes over from version ${active.version} at once. No gate stops this.`,
      );
  return [{ action: "rollback", effect }];
}

const KILL: Step = {
  action: "kill",
  isGrave: true,
  effect: t(
    "此模型的全部版本立即停止评分，也不再产生预警，直到有人恢复使用。预警规则不受影响。",
    "All versions stop scoring and opening cases until somebody switches the model on again. Alert rules go on.",
  ),
};
const REVIVE: Step = {
  action: "revive",
  effect: t("此模型按停用前的版本继续评分。", "The model scores again, with the versions that it had."),
};

interface Props {
  step: Step;
  of: Version;
  active?: Version;
}

function StepForm({ step, of, active, onDone }: Props & { onDone: () => void }): ReactNode {
  const { action, share } = step;
  const [version, title] = [step.from ? of.version : "", step.title ?? actionLabel(action)];
  const usual = share ? (of.state === action ? of.share : share.usual) : 0;
  const draft = useDraft(`model.${of.name}.${version}.${action}.${Boolean(share)}`, { reason: "", share: String(usual) });
  // Overriding the gates is decided anew each time, so it is no part of the draft.
  const override = useState("");
  const isUncompared = action === "approve" && of.not_compared !== "";
  async function submit(values: typeof draft.values): Promise<void> {
    const isTicked = override[0] !== "";
    await askFirst("Models/Change", {
      name: of.name,
      version,
      action,
      actor: actor(),
      reason: values.reason,
      share: Number(values.share),
      force: isTicked && !isUncompared,
      accept_not_compared: isTicked && isUncompared,
    });
    onDone();
  }
  return (
    <Dialog title={`${title} · ${modelLabel(of.name)} ${version}`} onClose={onDone}>
      <Form
        draft={draft}
        submit={title}
        done={t(`已完成：${title}`, `Done: ${title}`)}
        variant={step.isGrave ? "danger" : "primary"}
        onSubmit={submit}
      >
        <p className="m-0">{step.effect}</p>
        {step.isGated && <Gates of={of} active={active} />}
        {share && <Field name="share" label={t("比例（%）", "Share (%)")} type="number" min={1} max={share.most} required />}
        <Field
          name="reason"
          label={t("理由", "Reason")}
          rows={2}
          maxLength={300}
          required
          help={t("记入变更记录。", "It is kept in the history.")}
        />
        {(isUncompared || step.isGated) && (
          <Field
            name="force"
            type="checkbox"
            draft={{ values: { force: override[0] }, set: (_, value) => override[1](value), reset: () => override[1]("") }}
            required={isUncompared}
            label={
              isUncompared
                ? t("我知道此版本转换后未能与原模型比对，评分可能不同", `I accept that it was not compared: ${of.not_compared}`)
                : t("即使未达到门槛也执行（会记入变更记录）", "Override the gates (the history will say so)")
            }
          />
        )}
      </Form>
    </Dialog>
  );
}

function StepButtons({ steps, of, active, size }: Omit<Props, "step"> & { steps: Step[]; size?: "sm" }): ReactNode {
  const [open, setOpen] = useState<Step>();
  return (
    <div className="actions">
      {steps.map((step) => (
        <Button
          key={step.title ?? step.action}
          size={size}
          variant={step === KILL ? "danger" : "secondary"}
          onClick={() => setOpen(step)}
        >
          {step.title ?? actionLabel(step.action)}
        </Button>
      ))}
      {open && <StepForm step={open} of={of} active={active} onDone={() => setOpen(undefined)} />}
    </div>
  );
}

export function VersionSteps({ of, active }: Omit<Props, "step">): ReactNode {
  const steps = VERSION_STEPS.filter((step) => step.from?.includes(of.state) && (active || !step.needsActive));
  return <StepButtons steps={steps} of={of} active={active} size="sm" />;
}

export function ModelSteps({ versions }: { versions: Version[] }): ReactNode {
  const of = activeOf(versions) ?? versions[0];
  return of && <StepButtons steps={[...rollback(versions), of.killed ? REVIVE : KILL]} of={of} />;
}
