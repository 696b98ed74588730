//! The outcomes that hearth knows. Any other words are kept as they are, and count as a real alarm.

/// Each code with the words that the console shows for it.
pub(crate) const OUTCOMES: [[&str; 3]; 10] = [
    ["handled", "已处置", "Handled"],
    ["settled_by_telephone", "属实，已电话处置", "Real, settled by telephone"],
    ["helped_at_home", "居家处置", "Helped at home"],
    ["taken_to_hospital", "已送医", "Taken to hospital"],
    ["found_dead", "发现已去世", "Found dead"],
    ["pipe_replaced", "已更换管道", "Pipe replaced"],
    ["device_replaced", "已更换设备", "Device replaced"],
    ["false_alarm", "误报", "False alarm"],
    ["test", "测试", "Test"],
    ["duplicate", "重复", "Duplicate"],
];

/// The code that these words stand for, whatever their case, spaces and punctuation.
pub fn outcome_code(words: &str) -> Option<&'static str> {
    let letters = |text: &str| -> String {
        text.chars().filter(|it| it.is_alphanumeric()).flat_map(char::to_lowercase).collect()
    };
    let given = letters(words);
    OUTCOMES.iter().find(|names| names.iter().any(|it| letters(it) == given)).map(|it| it[0])
}
