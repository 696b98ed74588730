//! What a pushed package lacks.

schema::messages! {
    package_lacks(part): "the package has no {part}",
        zh: ("模型包缺少{}。", if part == models::CARD { "模型说明" } else { "用途说明" });
    pushed_without_tags(cause): "it is pushed without its tags: {cause}",
        zh: "版本已提交，但标签未能设置。（{cause}）";
    package_needs_card(parts, card):
        "the package has no {parts}: say what the model is for and what it is not for ({card} beside manifest.toml)",
        zh: "模型包须有用途说明和模型说明（{card}），写明适用和不适用的情形。";
}
