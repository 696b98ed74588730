/** The purpose and the limits of the shipped recipes in Chinese. Their packages cannot change, and are in English. */

/** By the beginning of a package's intended use, which a retrained version keeps. */
const CARDS: [begins: string, use: string, limits: string][] = [
  [
    "Order home visits and offer help",
    "为未来十二个月内可能跌倒的人安排走访、提供帮助。不是诊断，不得作为拒绝或削减待遇的依据。",
    "随程序提供的版本主要学自模拟居民，未在本区验证。不知道跌倒史、助行器具和步速时，评分不可靠。",
  ],
  [
    "Have somebody check on a person whose watch",
    "手表可能感知到跌倒时，请人前去查看。不是医疗器械，会漏掉一部分跌倒。",
    "随程序提供的版本学自志愿者表演的跌倒。能询问佩戴人时用较低的阈值；无法询问时用较高的阈值，误报较少，漏报较多。",
  ],
  [
    "Order homes by how likely",
    "按此刻需要有人上门的可能性给住所排序。低分不代表平安。",
    "随程序提供的版本学自模拟的出动记录，分数不是真实概率。它只在长时间无人活动时生成预警，同住的人或宠物会掩盖险情。",
  ],
  [
    "Find applications that can be granted quickly",
    "找出可以快速批准的申请，并提示其余申请要核对什么。每份申请都由人决定；低分不会导致拒绝、削减或拖延。",
    "随程序提供的版本学自模拟的审批结果，未在本区验证。",
  ],
  [
    "Order applications with the same deadline",
    "给期限相同的申请排序，最急需的在前。每份申请都由人决定；低分不会导致拒绝、削减或超过法定期限。",
    "随程序提供的版本学自模拟的申请人，不是真实案例。",
  ],
  [
    "Find organisations that need company",
    "找出需要扶持的社会组织，以及还能做得更多的组织。不得作为注销的依据。",
    "它是按月报计算的固定公式，没有上报的活动不会计入。",
  ],
  [
    "Find services that probably disappointed",
    "找出可能令人不满意的服务，以便回访并检查机构。不是对任何人的评判，不得作为处罚依据。",
    "分数越高越差。随程序提供的版本只见过模拟的评语，读不懂没学过的说法和反话。",
  ],
];

export function chineseCard(intendedUse: string): { use: string; limits: string } | undefined {
  const [, use, limits] = CARDS.find(([begins]) => intendedUse.startsWith(begins)) ?? [];
  return use && limits ? { use, limits } : undefined;
}
