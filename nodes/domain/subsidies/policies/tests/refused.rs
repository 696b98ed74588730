//! What a file may not say, and what its author is told.

use policies::Policy;

const HEAD: &str = r#"id = "x"
name = { zh = "测试" }
for = "person"
engine = 1
[facts]
"年收入" = { type = "元/年" }
"子女收入" = { type = "元/月", each_member = true }
"#;

/// A version that governs from January 2027, with more lines.
fn version(lines: &str) -> String {
    let known = "known_from = 2027-01-01\nbasis = { document = \"d\" }\n";
    format!("[[version]]\nfrom = 2027-01-01\n{known}{lines}\n")
}

fn refused(text: &str) -> Vec<String> {
    match Policy::parse(text) {
        Ok(_) => panic!("{text} is taken"),
        Err(faults) => faults.iter().map(ToString::to_string).collect(),
    }
}

const GIVE: &str = "amount = { give = \"50元\", clause = \"1\" }";

/// What is said of a need with this condition; it stands in line 12.
fn of_need(condition: &str) -> Vec<String> {
    let need = format!("need = [{{ if = \"{condition}\", clause = \"1\", say = \"s\" }}]\n{GIVE}");
    refused(&format!("{HEAD}{}", version(&need)))
}

/// What is said of a version with these lines.
fn of_version(lines: &str) -> Vec<String> {
    refused(&format!("{HEAD}{}", version(lines)))
}

#[test]
fn a_need_is_refused_with_its_line_and_cause() {
    for (condition, want) in [
        ("年令 >= 80", "line 12: \"年令\" is not declared here; did you mean \"年龄\"?"),
        ("户籍区 == 本县", "\"本县\" is not declared here; did you mean \"本区\"?"),
        ("年收入 < 886元/月", "put the yearly one into `per_month(…)`"),
        ("per_month(年收入, actual) < 886元/月", "per_month(…, average, 'CLAUSE')"),
        ("per_month(年收入, average) < 886元/月", "`average` with the clause that allows it"),
        ("人均月收入 < 886", "a number of 元/月 and a plain number cannot be taken together"),
        ("人均月收入 < 886元", "cannot be taken together"),
        ("年龄 >= 30天", "cannot be taken together"),
        ("民族 == 汉", "no rule reads where people come from"),
        ("子女收入 > 0", "\"子女收入\" is of each member of the household"),
        ("户籍区 > 本区", "a word of a list stands where a number or a date is needed"),
        ("年龄", "stands where yes or no is needed"),
        ("maxx(年龄, 1) > 2", "did you mean \"max\"?"),
        ("round(人均月收入, 0元) > 2元", "round takes a value and the step"),
        ("any(any(all(子女收入 > 0)))", "once at most"),
        ("1元/0 > 年收入", "cannot be taken together"),
    ] {
        let said = of_need(condition);
        assert!(said.len() == 1 && said[0].starts_with("line 12: "), "{condition}: {said:#?}");
        assert!(said[0].contains(want), "{condition}: {said:#?}");
    }
    let said = of_need(&format!("年龄{} > 1", " + 1".repeat(200)));
    assert!(said[0].contains("256 parts"), "{said:#?}");
}

#[test]
fn a_circle_is_refused_with_its_path() {
    let lets = "[version.let]\n\"甲\" = \"乙 + 1\"\n\"乙\" = \"丙 * 2\"\n\"丙\" = \"甲\"";
    let said = of_version(&format!("{GIVE}\n{lets}"));
    assert_eq!(said, ["line 16: a circle: 丙 → 甲 → 乙 → 丙"]);
}

#[test]
fn names_that_stand_for_very_much_are_refused() {
    let doubled = |at: usize| format!("\"n{:03}\" = \"n{:03} + n{:03}\"\n", at + 1, at, at);
    let lets: String = (0..40).map(doubled).collect();
    let said = of_version(&format!("{GIVE}\n[version.let]\nn000 = \"年龄\"\n{lets}"));
    assert!(said[0].contains("4096 parts"), "{said:#?}");
}

#[test]
fn rows_follow_each_other() {
    for (table, want) in [
        (
            "by = \"年龄\", rows = [[80, 89, \"5元\"], [91, \"9元\"]]",
            "row 2: nothing is said from 90岁 to 90岁",
        ),
        (
            "by = \"年龄\", rows = [[80, 90, \"5元\"], [90, \"9元\"]]",
            "row 2: 90岁 is already in the row before",
        ),
        ("by = \"年龄\", rows = [[90, \"5元\"], [80, \"9元\"]]", "row 2: 80岁 is already"),
        ("by = \"年龄\", rows = [[80, 70, \"5元\"]]", "its last value is below its first"),
        ("by = \"年龄\", rows = [[80, 1.5]]", "a whole number or a text"),
        ("by = \"户籍区\", rows = [[\"本区\", \"5元\"]]", "no row for \"外区\""),
        ("by = \"户籍区\", rows = [[\"本区\", \"5元\"], [\"本区\", 0]]", "row 2: 本区 is already"),
        ("scale = \"人均月收入\", rows = [[0, \"3元\"]]", "a row of a scale is [from, rate]"),
        ("by = \"年龄\"", "a table has `rows`"),
        ("give = \"9600元/年\"", "money, or money a month, is needed"),
        ("give = \"年龄\"", "money, or money a month, is needed"),
    ] {
        let said = of_version(&format!("amount = {{ {table}, clause = \"1\" }}"));
        assert!(said.len() == 1 && said[0].contains(want), "{table}: {said:#?}");
    }
}

#[test]
fn of_two_amounts_the_file_says_which_wins() {
    let two = "amount = [{ give = \"5元\", clause = \"1\" }, { give = \"6元\", clause = \"2\" }]";
    assert!(of_version(two)[0].contains("say in `wins`"));
    assert!(of_version(&format!("wins = \"first\"\n{two}"))[0].contains("hides those after it"));
    assert!(
        Policy::parse(&format!("{HEAD}{}", version(&format!("wins = \"higher\"\n{two}")))).is_ok()
    );
}

#[test]
fn versions_follow_each_other() {
    let dated = |from: &str, until: &str| {
        let version =
            version(GIVE).replace("from = 2027-01-01\nknown", &format!("from = {from}\nknown"));
        if until.is_empty() { version } else { format!("{version}until = {until}\n") }
    };
    for (first, until, second, want) in [
        ("2027-01-01", "2027-03-31", "2027-06-01", "nothing governs from 2027-04 to 2027-05"),
        ("2027-01-01", "2027-06-30", "2027-06-01", "two versions govern 2027-06"),
        ("2027-01-01", "", "2027-01-01", "two versions govern 2027-01"),
        ("2027-01-02", "", "2027-06-01", "2027-01-02 begins or ends none"),
        ("2027-01-01", "2027-03-30", "2027-04-01", "2027-03-30 begins or ends none"),
    ] {
        let said = refused(&format!("{HEAD}{}{}", dated(first, until), dated(second, "")));
        assert!(said.len() == 1 && said[0].contains(want), "{said:#?}");
    }
}

#[test]
fn all_faults_are_said_at_once_in_the_order_of_lines() {
    let needs = "need = [\n{ if = \"年令 > 1\", clause = \"1\", say = \"s\" },\n\
                 { if = \"户籍 == 1\", clause = \"1\", say = \"s\" },\n]\n";
    let said = of_version(&format!("{needs}amount = {{ give = \"5英镑\", clause = \"1\" }}"));
    let lines: Vec<&str> = said.iter().map(|fault| fault.split(':').next().unwrap()).collect();
    assert_eq!(lines, ["line 13", "line 14", "line 16"], "{said:#?}");
}

#[test]
fn a_file_is_refused_where_it_says_what_nobody_reads() {
    let whole = format!("{HEAD}{}", version(GIVE));
    for (from, to, want) in [
        ("engine = 1", "engine = 2", "line 4: the meaning of language 2 is not known here"),
        ("for = ", "fro = ", "line 3: unknown field `fro`"),
        ("\"年收入\" =", "年收入 =", "with quotes"),
        ("\"年收入\" =", "\"宗教\" =", "line 6: \"宗教\" may not decide about help"),
        ("\"年收入\" =", "\"月末\" =", "line 6: \"月末\" is no name"),
        ("元/年", "元/季", "line 6: \"元/季\" is no unit"),
    ] {
        let said = refused(&whole.replacen(from, to, 1));
        assert!(said.len() == 1 && said[0].contains(want), "{to}: {said:#?}");
    }
    for (case, want) in [
        ("given = { \"年纪\" = 80 }\ngives = \"5元\"", "\"年纪\" is not declared here"),
        ("given = { \"年收入\" = 80 }\ngives = \"5元\"", "write a number of 元/年"),
        ("given = { \"年收入\" = 8.5 }\ngives = \"5元\"", "a fact is a text"),
        ("with = [\"y\"]\ngives = \"5元\"", "\"y\" is not declared here"),
        ("gives = \"5\"", "is money"),
        ("", "one of `gives`, `pays` and `missing`"),
    ] {
        let said = refused(&format!("{whole}[[case]]\non = \"2027-01\"\n{case}\n"));
        assert!(said.len() == 1 && said[0].contains(want), "{case}: {said:#?}");
    }
}
