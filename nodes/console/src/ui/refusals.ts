/** The refusals that can come on any screen. Those of a single screen are in its own `sentences.ts`. */

import { translator } from "./sentences";

const NO_RIGHT = "您的角色不能办理此事。如确有需要，请联系安全管理员。";
const ENDED = "登录已失效，请重新登录。";

/** The node's explanation in the user's words. */
export const explain = translator([
  // Rights
  ["{} may not {}: that takes one of the roles {}", NO_RIGHT],
  ["{} may not make this call: {}", NO_RIGHT],
  [
    "{}: say so in the header hearth-purpose",
    "此事须用另一个工作身份办理，请在页面上方切换。",
    "This is for another of your purposes. Change “Working as” at the top.",
  ],
  ["this is about the whole district, and {}", "此事涉及全区，而您的账号只管部分区域。"],
  ["{} sees nobody {} in {}", "您的辖区内没有这位居民。"],
  ["this session is in exhibition mode: {}", "展示模式下不能办理，请重新登录。"],
  ["the sign-in or token of {} has ended", ENDED],
  ["nobody here has this token: {}", ENDED],
  ["hidden from you and read as NULL, also by filters and aggregates: {}", "以下列对您不予显示，在筛选和汇总中也按空值计：$1"],
  // Accounts
  [
    "the role {} of {} allows more than {} holds: {}",
    "$2 的角色（$1）超出了您自己的权限。请由持有该角色的管理员（如所有者）办理。",
  ],
  ["this takes the right {} for {}, which {} lacks", "超出了您的权限或您管理的区域。"],
  ["this would outlast {}", "有效期不能晚于您自己权限的到期日，请提前。"],
  ["a password has {} letters or more, this one has {}: {}", "密码至少 $1 个字符，现在只有 $2 个。可以用几个词连成一句话。"],
  ["a password has {} of small letters, {}", "密码须含小写字母、大写字母、数字、符号中的 $1 种。"],
  ["this password is one of the first that others try: {}", "这个密码太常见，请换一个。"],
  ["there is no account {}", "没有账号 $1。"],
  // Handovers and silences
  ["{} may not work on cases, and so could not accept", "$1 不能处置预警，无法接班。"],
  ["hand over to somebody else", "不能交班给自己。"],
  ["somebody else has to accept your handover", "须由另一人接班。"],
  ["this handover is for {}", "这次交班指定由 $1 接班。"],
  ["{} has accepted this handover already", "$1 已经接班。"],
  ["a handover has at most {} cases", "一次最多交接 $1 条预警。"],
  ["{}silences already: end some first", "静默已达上限，请先结束一些。"],
  ["say whom you called, without square brackets", "请填写打给谁，不要用方括号。"],
  // Field work
  ["building {} is in an open evacuation already", "楼栋 $1 已在另一次未结束的转移中。"],
  ["pick 1 to {} buildings", "请选择 1 至 $1 个楼栋。"],
  ["this evacuation has ended", "这次转移已经结束。"],
  ["this person is not on the roll", "此人不在转移名单上。"],
  ["happened_us must lie within the last {} days: {}", "时间须在最近 $1 天之内，请检查手机的时钟。"],
  ["{} points are possible; still needed: {}", "还有题目没有答案，得不出结论。"],
  // Any form
  ["{} may have {} bytes, it has {}", "内容过长：最多 $2 字节，现有 $3 字节（一个汉字占 3 字节）。"],
  ["no resident {}", "没有居民 $1。"],
]).say;
