//! Why a report is refused.

schema::messages! {
    report_unknown(name, hint): "no report is called `{name}`: {hint}", zh: "没有名为“{name}”的报表。";
    report_too_long(rows_max): "the answer has too many rows, a report may have {rows_max}: narrow its parameters",
        zh: "结果超过 {rows_max} 行，请缩小范围";
    report_needs_region(area): "you see {area}: ask for one of these by the parameter region",
        zh: "请在“区域”中选择您有权查看的区域";
    report_district_wide(report, area): "{report} is about the whole district, and you see {area}",
        zh: "这是全区的报表，您只能查看部分区域";
}
