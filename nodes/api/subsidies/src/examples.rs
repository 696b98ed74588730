//! Policy texts and bank forms from which a new site starts.

use proto::hearth::{ListExamplesResponse, SubsidyExample};

macro_rules! example {
    ($kind:literal, $name:literal, $en:literal, $zh:literal) => {
        SubsidyExample {
            kind: $kind.to_owned(),
            name: $name.to_owned(),
            title: $en.to_owned(),
            title_zh: $zh.to_owned(),
            text: include_str!(concat!("../../../../deploy/examples/", $name, ".toml")).to_owned(),
        }
    };
}

pub(super) fn list() -> ListExamplesResponse {
    ListExamplesResponse {
        examples: vec![
            example!("policy", "old-age-allowance", "Old-age allowance", "高龄津贴"),
            example!(
                "policy",
                "allowance-by-age",
                "Allowance by age, from the roster alone",
                "敬老金（只需花名册）"
            ),
            example!(
                "policy",
                "disability-allowance",
                "Care allowance, with a procedure",
                "重度残疾人护理补贴（含办理步骤）"
            ),
            example!("bank_file", "bank-transfer", "With names and accounts", "含户名和账号"),
            example!("bank_file", "bank-file", "With residents' keys only", "仅含人员编号"),
            example!("bank_answer", "bank-answer", "The bank's answer", "银行回盘"),
        ],
    }
}
