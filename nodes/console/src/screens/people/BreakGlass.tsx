import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { rpc } from "../../api/client";
import { t } from "../../i18n";
import { Field, Form, useDraft } from "../../ui/forms";
import { Dialog } from "../../ui/layout";

/** Emergency access to one resident, beyond the account's regions and data class. */
export function BreakGlass({ residentKey }: { residentKey: string }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const draft = useDraft(`glass.${residentKey}`, { reason: "" });
  const title = t("紧急查看", "Emergency access");
  async function open({ reason }: typeof draft.values): Promise<void> {
    await rpc("Access/BreakGlass", { resident_key: residentKey, reason });
    setOpen(false);
  }
  return (
    <>
      <Button size="sm" variant="secondary" onClick={() => setOpen(true)}>
        {title}
      </Button>
      {isOpen && (
        <Dialog title={title} onClose={() => setOpen(false)}>
          <Form
            draft={draft}
            variant="danger"
            submit={t("确认紧急查看", "Open it")}
            done={t("已开通紧急查看", "Emergency access is open")}
            onSubmit={open}
          >
            <p className="m-0">
              {t(
                "仅限紧急情况。您将在限定时间内看到这位居民的全部信息，包括健康状况。审计人员会逐次复核。",
                "For emergencies only. For a limited time you see everything about this resident, including their health. An auditor reviews each use.",
              )}
            </p>
            <Field name="reason" label={t("紧急事由", "What is the emergency?")} rows={2} required maxLength={150} />
          </Form>
        </Dialog>
      )}
    </>
  );
}
