//! Whether a table is what sensors said, and no register of a department.

use crate::{Opening, Sheet};
use schema::civil;
use schema::dictionary::{column_of, plain};
use schema::table::{Mode, Table};
use std::collections::BTreeSet;
use std::path::Path;

/// What gateways call the device that speaks, beside the dictionary's words for it ...
const DEVICES: [&str; 12] = [
    "device",
    "deviceid",
    "dev_eui",
    "deveui",
    "sensor",
    "sensor_id",
    "sensorid",
    "设备",
    "设备号",
    "设备id",
    "传感器",
    "传感器编号",
];
/// ... and the time at which it spoke.
const TIMES: [&str; 14] = [
    "ts",
    "time",
    "timestamp",
    "datetime",
    "date_time",
    "event_time",
    "received_at",
    "时间",
    "时间戳",
    "采集时间",
    "上报时间",
    "事件时间",
    "发生时间",
    "记录时间",
];

/// Whether a file has a column of devices and one of times, and fits no register. What cannot be read as a table is
/// none, nor is a pipe, which gives its lines once.
pub fn is_sensor_table(file: &Path) -> bool {
    let is_heading = |text: &str| is_device(text) || is_time(text);
    let opening = Opening { encoding: None, sheet: None, is_heading: &is_heading };
    let is_it = |sheet: Sheet| are_of_sensors(sheet.headings());
    file.is_file() && Sheet::open(file, &opening).is_ok_and(is_it)
}

fn are_of_sensors(headings: &[String]) -> bool {
    let has = |is_it: fn(&str) -> bool| headings.iter().any(|heading| is_it(heading));
    let registers = civil::TABLES.iter().filter(|table| table.mode == Mode::Reference);
    let mut others = registers.filter(|table| table.name != "device");
    has(is_device) && has(is_time) && !others.any(|table| fits(table, headings))
}

/// Whether the key of a register is there, and something that the register says of it.
fn fits(table: &'static Table, headings: &[String]) -> bool {
    let said = headings.iter().filter(|heading| !is_device(heading) && !is_time(heading));
    let found: BTreeSet<usize> = said.filter_map(|heading| column_of(table, heading)).collect();
    (0..table.key).all(|at| found.contains(&at)) && found.len() > table.key
}

fn is_device(heading: &str) -> bool {
    let known = civil::table("device").and_then(|table| column_of(table, heading));
    known == Some(0) || DEVICES.contains(&plain(heading).as_str())
}

fn is_time(heading: &str) -> bool {
    TIMES.contains(&plain(heading).as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_of_devices_and_times_is_told_from_a_register() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("a.csv");
        for (text, is_of_sensors) in [
            ("time,device_id,kind,value\n2026-11-30 08:00,d1,gas,12\n", true),
            ("湖滨街道\n采集时间;设备编号;数值\n2026-11-30 08:00;d1;12\n", true),
            ("Timestamp\tSensor\tState\n1796000000\td1\tON\n", true),
            ("设备编号,设备类型,安装时间\nd1,烟感,2026-11-30\n", false),
            ("居民编号,设备编号,时间,数值\nr1,d1,2026-11-30,3\n", true),
            ("居民编号,性别,设备编号,时间\nr1,女,d1,2026-11-30\n", false),
            ("time,value\n1796000000,3\n", false),
            ("", false),
        ] {
            std::fs::write(&file, text).unwrap();
            assert_eq!(is_sensor_table(&file), is_of_sensors, "{text}");
        }
        assert!(!is_sensor_table(folder.path()));
    }
}
