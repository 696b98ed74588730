//! A bank's answer is read by a mapping, and never guessed.

use payouts::{AnswerForm, BankLine, Word};

/// Cells are separated by commas, and a semicolon stands for a comma within a cell.
fn read_by(form: &AnswerForm, text: &str) -> Result<Vec<BankLine>, schema::Text> {
    let cells = |line: &str| line.split(',').map(|it| it.replace(';', ",")).collect::<Vec<_>>();
    form.read_rows("m3", (1..).zip(text.lines().map(cells)))
}

#[test]
fn an_answer_is_read_by_its_titles() {
    let text = "状态,流水号,金额,原因\r\n\
                成功,m3-000001,50.00,\r\n\
                退票,m3-000002,50.07,账户;已销\r\n\
                处理中,m3-000003,50,\r\n\
                \r\n\
                失败,m3-000010,0.5,\r\n";
    let line = |line, fen, word, code: &str| BankLine { line, fen, word, code: code.to_owned() };
    assert_eq!(
        read_by(&AnswerForm::default(), text).unwrap(),
        [
            line(1, 5_000, Word::Paid, ""),
            line(2, 5_007, Word::Returned, "账户,已销"),
            line(10, 50, Word::Returned, ""),
        ]
    );
}

#[test]
fn a_line_that_is_not_understood_is_named() {
    let read = |line: &str| {
        let text = format!("流水号,金额,状态,原因\nm3-000001,1.00,成功,\n\n{line}\n");
        read_by(&AnswerForm::default(), &text).unwrap_err().to_string()
    };
    assert_eq!(
        read("m3-000002,1.00,也许,"),
        "line 4: the mapping has no state \"也许\": add --answer HEADING:WORD=成功, 失败 or 处理中"
    );
    assert_eq!(read("m4-000002,1.00,成功,"), "line 4: \"m4-000002\" is no line of batch m3");
    assert_eq!(read("m3-+2,1.00,成功,"), "line 4: \"m3-+2\" is no line of batch m3");
    assert_eq!(read("m3-000002,1.005,成功,"), "line 4: \"1.005\" is no amount");
    let other = AnswerForm { state: "结果".to_owned(), ..AnswerForm::default() };
    let said = read_by(&other, "流水号,金额,状态,原因\n").unwrap_err();
    assert_eq!(said.code(), Some("bank_column_missing"));
    assert_eq!(said.fields(), ["结果"]);
}

const WITH_TOTALS: &str =
    "代发回盘\n流水号,金额,状态,原因\nm3-000001,1;200.00,成功,\nm3-000002,50,退票,合计有误\n";

#[test]
fn a_total_is_checked_wherever_it_stands() {
    let read = |text: String| read_by(&AnswerForm::default(), &text).map(|it| it.len());
    for total in [
        "合计,1250.00,,",
        "合 计：,2,1;250",
        ",1200,Total",
        "合计",
        "总笔数,2",
        "合计2笔 ¥1250.00元",
    ] {
        assert_eq!(read(format!("{WITH_TOTALS}{total}")), Ok(2), "{total}");
        assert_eq!(read(format!("{total}\n{WITH_TOTALS}")), Ok(2), "{total}");
    }
    let fault = read(format!("{WITH_TOTALS}合计,1300,,")).unwrap_err().to_string();
    assert_eq!(fault, "line 5: the total is not the sum of the lines, which is 1250.00 yuan");
    assert_eq!(read(format!("{WITH_TOTALS}小计,50\n合计,1250\n制表人：张三,,")), Ok(2));
    assert_eq!(read("流水号,金额,状态\nm3-000001,50,成功".to_owned()), Ok(1));
    for total in
        ["合计,1250\nm4-000001,50,成功,", "总笔数,3", "合计：2笔 1300元", "合计,2,￥1300.00"]
    {
        assert!(read(format!("{WITH_TOTALS}{total}")).is_err(), "{total}");
    }
    assert!(read(format!("{WITH_TOTALS}m3-000003,12;50,成功,")).is_err());
}
