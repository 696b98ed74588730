/** What the user reads of a failure. The node's errors arrive in the user's language. */

import { ApiError } from "../api/client";
import { t } from "../i18n";

export const errorText = (error: unknown): string => (error instanceof Error ? error.message : String(error));

export function errorHeadline(error: unknown): string {
  const status = error instanceof ApiError ? error.status : 400;
  if (status === 401) return t("未能登录", "Not signed in");
  if (status === 413) return t("超出限额，请稍后或分批再试", "Over a limit: try later, or in smaller parts");
  if (status === 501) return t("不支持此操作", "Not supported");
  if (status === 403) return t("您的账号没有此权限", "Your account may not do this");
  if (status === 404) return t("没有找到", "Not found");
  if (status === 400 || status === 409) return t("未能执行", "Not accepted");
  if (error instanceof ApiError && error.isTransient) return t("暂时无法完成，请重试", "Not possible right now: try again");
  return t("出错了", "Something went wrong");
}
