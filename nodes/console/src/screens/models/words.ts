import { labels, t } from "../../i18n";
import { percent } from "../../ui/format";
import type { Tone } from "../../ui/layout";

/** The shipped models. A site's own is shown by its name. */
export const modelLabel = labels({
  fall_risk: t("跌倒风险", "Fall risk"),
  fall_risk_card: t("跌倒风险评分卡", "Fall risk scorecard"),
  fall_detect: t("跌倒识别", "Fall detection"),
  home_hazard: t("居家险情", "Hazard at home"),
  subsidy_approval: t("补贴获批可能性", "Subsidy approval"),
  subsidy_triage: t("补贴申请排序", "Subsidy triage"),
  activity: t("社会组织活跃度", "Activity of organisations"),
  satisfaction: t("服务满意度", "Satisfaction with services"),
  bed_exit: t("离床识别", "Bed exit"),
  gait_factor: t("步速变化", "Walking speed"),
});

export const BANDS: Record<string, [string, Tone]> = {
  unknown: [t("数据不足", "Unknown"), "secondary"],
  low: [t("低", "Low"), "success"],
  medium: [t("中", "Medium"), "warning"],
  suspected: [t("疑似", "Suspected"), "warning"],
  high: [t("高", "High"), "danger"],
  very_high: [t("极高", "Very high"), "danger"],
  dormant: [t("休眠", "Dormant"), "danger"],
  weak: [t("较弱", "Weak"), "warning"],
  active: [t("活跃", "Active"), "success"],
  very_active: [t("很活跃", "Very active"), "success"],
  in_bed: [t("在床", "In bed"), "secondary"],
  out_of_bed: [t("离床", "Out of bed"), "warning"],
  steady: [t("平稳", "Steady"), "success"],
  slower: [t("变慢", "Slower"), "warning"],
  good: [t("良好", "Good"), "success"],
  uncertain: [t("不确定", "Uncertain"), "warning"],
  poor: [t("较差", "Poor"), "danger"],
  in_turn: [t("按序办理", "In turn"), "secondary"],
  fast_track: [t("可快速办理", "Fast track"), "success"],
  soon: [t("尽快办理", "Soon"), "warning"],
  first: [t("优先办理", "First"), "danger"],
};

export const COVERAGE = t("数据完整度", "Coverage");
/** Empty for a score that an older release stored. */
export const coverageText = (share?: number): string => (share === undefined ? "" : `${COVERAGE} ${percent(share)}`);

export const bandLabel = (band: string): string => BANDS[band]?.[0] ?? band;
export const bandTone = (band: string): Tone => BANDS[band]?.[1] ?? "secondary";

export const stateLabel = labels({
  pushed: t("校验中", "Being validated"),
  validated: t("待批准", "Awaits approval"),
  approved: t("已批准", "Approved"),
  shadow: t("影子运行", "Shadow"),
  canary: t("灰度", "Canary"),
  active: t("在用", "Active"),
  retired: t("已退役", "Retired"),
  refused: t("校验未通过", "Refused"),
});

const STATE_TONES: Record<string, Tone> = {
  validated: "warning",
  shadow: "info",
  canary: "info",
  active: "success",
  refused: "danger",
};
export const stateTone = (state: string): Tone => STATE_TONES[state] ?? "secondary";

export const actionLabel = labels({
  push: t("提交", "Push"),
  validate: t("校验", "Validate"),
  approve: t("批准", "Approve"),
  shadow: t("影子运行", "Shadow"),
  canary: t("灰度发布", "Canary"),
  activate: t("正式启用", "Activate"),
  rollback: t("回滚", "Roll back"),
  displaced: t("被替换", "Displaced"),
  retire: t("退役", "Retire"),
  kill: t("紧急停用", "Switch off"),
  revive: t("恢复使用", "Switch on"),
  tag: t("修改标签", "Change tags"),
  alias: t("设置别名", "Set an alias"),
  unalias: t("删除别名", "Remove an alias"),
});

export const entityLabel = labels({
  resident: t("居民", "Residents"),
  dwelling: t("住所", "Homes"),
  household: t("家庭", "Households"),
  device: t("设备", "Devices"),
  organisation: t("社会组织", "Organisations"),
  application: t("补贴申请", "Applications"),
  service_record: t("服务记录", "Services"),
  "": t("由调用方提供数据", "The caller's data"),
});
