//! Why a call about somebody outside the caller's regions, or a change that uncovers a danger, is refused.

schema::messages! {
    change_would_uncover(dangers, header):
        "nothing was changed, because this would leave dangers uncovered ({dangers}): to accept that, set accept_uncovered, or for a load or unload send the header {header}: true",
        zh: "此修改会使险情失去防护，未经确认，没有执行。";
    resident_outside_area(area, account): "this is about nobody who lives in {area}, which {account} sees",
        zh: "这不是您负责区域（{area}）内的居民。";
}
