//! What is wrong with a policy's text, or with a declared fact.

schema::messages! {
    policy_line(line, cause): "line {line}: {cause}", zh: "第 {line} 行：{cause}";
    policy_language_unknown(language, newest):
        "the meaning of language {language} is not known here: this program knows up to {newest}",
        zh: "不支持第 {language} 版政策语言，本程序最高支持第 {newest} 版";
    expression_too_long(parts, bytes):
        "an expression may have {parts} parts and {bytes} bytes: give a part of it a name in `let`",
        zh: "表达式最多 {parts} 项、{bytes} 字节，请用 let 为其中一部分命名";
    expression_too_large(parts):
        "with the names that it uses the expression has more than {parts} parts: use fewer of them",
        zh: "表达式连同引用的名称超过 {parts} 项，请少用一些";
    expression_incomplete(at, want, found): "character {at}: {want} is missing before {found:?}",
        zh: "第 {at} 个字符：“{found}”之前缺少 {want}";
    expression_too_deep(at, max): "character {at}: nested deeper than {max}: give a part of it a name in `let`",
        zh: "第 {at} 个字符：嵌套超过 {max} 层，请用 let 为其中一部分命名";
    policy_unit_unknown(word, currency):
        "{word:?} is no unit: it is {currency}, {currency}/月, {currency}/年, 天, 周, 个月, 年, 岁 or %",
        zh: "“{word}”不是单位，可用 {currency}、{currency}/月、{currency}/年、天、周、个月、年、岁或 %";
    policy_name_unknown(name, hint): "{name:?} is not declared here{hint}", zh: "“{name}”未定义{hint}";
    policy_name_invalid(name):
        "{name:?} is no name: it has letters, digits and _, and no meaning of its own in expressions",
        zh: "“{name}”不能作为名称：只能用文字、数字和 _，且不能是保留字";
    policy_name_repeated(name): "{name:?} is declared twice", zh: "“{name}”定义了两次";
    policy_names_circular(names): "a circle: {names}", zh: "循环引用：{names}";
    policies_circular(policies):
        "a circle: what each of these policies pays depends on the next one: {policies}; take `counts_as_income` or `higher_of` out of one of them",
        zh: "这些政策的金额互相依赖：{policies}。请从其中一项去掉 counts_as_income 或 higher_of";
    policies_incomparable(one, other):
        "{one} is paid by the year and {other} is not: of their amounts nobody can say which is higher",
        zh: "{one} 按年发放而 {other} 不是，无法比较金额高低";
    policy_function_unknown(name, hint): "{name:?} is no function{hint}", zh: "没有函数“{name}”{hint}";
    policy_arguments_wrong(name, want): "{name} takes {want}", zh: "{name} 的参数应为：{want}";
    policy_type_wrong(have, want): "{have} stands where {want} is needed", zh: "此处需要 {want}，写的却是 {have}";
    policy_units_differ(left, right, advice): "{left} and {right} cannot be taken together{advice}",
        zh: "{left} 与 {right} 单位不同，不能一起计算{advice}";
    yearly_amount_not_spread():
        "a yearly amount that a person has is no monthly one: say `per_month(…, average, 'CLAUSE')` with the clause that lets it be spread",
        zh: "年金额不能直接当作月金额，请写 per_month(…, average, '条款') 并注明依据的条款";
    member_fact_not_summed(name): "{name:?} is of each member of the household: say sum, count, any or all of them",
        zh: "“{name}”是每位家庭成员的情况，请用 sum、count、any 或 all 汇总";
    policy_fact_forbidden(name):
        "{name:?} may not decide about help: no rule reads where people come from or what they believe",
        zh: "“{name}”不能作为条件：政策不得依据出身或信仰";
    policy_versions_gap(from, until): "nothing governs from {from} to {until}: let the versions follow each other",
        zh: "{from} 至 {until} 没有适用的版本，各版本须前后相接";
    policy_versions_overlap(month):
        "two versions govern {month}: let the earlier one end before, or give a correction a later `known_from`",
        zh: "{month} 有两个版本适用。请让前一版本提前结束，或为更正填写较晚的 known_from";
    policy_month_not_whole(day): "a version governs whole months: {day} begins or ends none",
        zh: "版本须按整月适用，{day} 不是月初或月末";
    policy_rows_gap(row, from, until): "row {row}: nothing is said from {from} to {until}",
        zh: "第 {row} 档：{from} 至 {until} 没有规定";
    policy_rows_overlap(row, from): "row {row}: {from} is already in the row before",
        zh: "第 {row} 档：{from} 已在上一档之内";
    policy_row_missing(word): "no row for {word:?}: add it, with 0 where nothing is due",
        zh: "缺少“{word}”这一档，请补上；不发的填 0";
    policy_row_invalid(row, want): "row {row}: {want}", zh: "第 {row} 档：{want}";
    policy_amounts_compete(): "both amounts can apply: say in `wins` whether the higher, the first or their sum is due",
        zh: "两项金额可能同时适用，请在 wins 中写明就高、取第一项还是相加";
    fact_invalid(text, fact, want): "{text:?} is no value of {fact}: {want}", zh: "“{text}”不能作为{fact}：{want}。";
    policy_name_hint(nearest): "; did you mean {nearest:?}?", zh: "，是否想写“{nearest}”？";
    fact_is_yes_or_no(): "it is yes or no", zh: "请填写“是”或“否”";
    fact_is_one_of(words): "it is one of {words}", zh: "只能是{words}之一";
    fact_is_number(unit): "write a number of {unit}", zh: "请填写数字（{unit}）";
    fact_is_day(): "write a day as 2027-03-31", zh: "请写成 2027-03-31";
    declared_period_invalid(name): "{name:?}: write a period as :2027-03, :2027-03..2027-06 or :2027-03..",
        zh: "“{name}”：期间请写成 :2027-03、:2027-03..2027-06 或 :2027-03..";
    declared_fact_computed(fact): "{fact} is computed from the grant and cannot be declared",
        zh: "{fact}由发放情况算出，不能申报。";
    declared_fact_not_of_member(fact): "{fact} is not a fact of each member: leave out the @",
        zh: "{fact}不按家庭成员申报，请去掉 @。";
    declared_member_missing(fact, members):
        "{fact} is a fact of each member: write {fact}@MEMBER, with one of [{members}]",
        zh: "{fact}须按家庭成员申报，请指明是谁：{members}。";
    declared_twice(fact): "{fact} is declared twice", zh: "{fact}申报了两次。";
    declaration_invalid(policy, cause): "policy {policy}: {cause}", zh: "{cause}";
    declared_value_invalid(text, fact, want, policy) as fact_invalid:
        ("policy {policy}: {}", fact_invalid(text, fact, want)),
        zh: "“{text}”不能作为{fact}：{want}。";
    no_case_holds(clause, need): "clause {clause}: no case in which {need:?} holds", zh: "缺少符合“{need}”的样例";
    no_case_fails(clause, need): "clause {clause}: no case in which {need:?} fails", zh: "缺少不符合“{need}”的样例";
    no_case_in_row(from): "no case in the row from {from}", zh: "“{from}”这一档没有样例";
    no_policy_version(policy, month): "no version of {policy} governs {month}",
        zh: "此文本没有适用于 {month} 的版本，请换一个月份。";
}
