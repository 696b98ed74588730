//! Messages that many crates make.

crate::messages! {
    /// A part of the reason for a case.
    doubtful(doubt): "doubtful: {doubt}", zh: "存疑：{doubt}";
    device_clock_says(time): "the device's clock says {time}", zh: "设备时钟为{time}";
    alert_not_in_area(id, area) as alert_not_found: "no alert \"{id}\" in {area}", zh: "没有预警“{id}”";
    resident_not_found(key): "no resident {key:?}", zh: "没有居民 {key}。";
    no_resident_quoted(key) as resident_not_found: "no resident \"{key}\"", zh: "没有居民 {key}。";
    no_resident_unquoted(key) as resident_not_found: "no resident {key}", zh: "没有居民 {key}。";
    resident_not_registered(key) as resident_not_found: "no resident {key:?} is registered", zh: "没有居民 {key}。";
    text_too_long(field, bytes_max, bytes): "{field} may have {bytes_max} bytes, it has {bytes}",
        zh: "内容过长：最多 {bytes_max} 字节，现有 {bytes} 字节（一个汉字占 3 字节）。";
}

/// For a key of any length.
pub fn no_resident(key: &str) -> crate::Text {
    no_resident_quoted(format!("{key:.64}"))
}

/// A number of seconds in Chinese, in the largest unit that divides it.
pub fn chinese_duration(seconds: &str) -> String {
    match seconds.parse::<u64>() {
        Ok(count @ 1..) if count.is_multiple_of(3_600) => format!("{}小时", count / 3_600),
        Ok(count @ 1..) if count.is_multiple_of(60) => format!("{}分钟", count / 60),
        _ => format!("{seconds}秒"),
    }
}

/// The dictionary's word for a value of a coded column, for a Chinese template.
pub fn chinese_label<'a>(table: &str, column: &str, value: &'a str) -> &'a str {
    super::Language::Chinese.label(table, column, value)
}
