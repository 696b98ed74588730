//! Why an acknowledgement is refused.

schema::messages! {
    not_uncovered(danger): "\"{danger}\" is not an uncovered danger: see `hearth protection list`",
        zh: "“{danger}”目前没有缺失的防护，无需确认。";
}
