//! Why a tag or an alias is refused.

schema::messages! {
    model_tag_invalid(key, key_bytes, value_bytes):
        "tag {key:?}: a key has 1 to {key_bytes} bytes of letters, digits and _ - . / or spaces, and a value up to {value_bytes} bytes in one line",
        zh: "标签 {key} 不合要求：名称为 1 至 {key_bytes} 字节的文字、数字、空格或 _ - . /，内容为一行，最多 {value_bytes} 字节。";
    model_tags_full(count, mebibytes):
        "a version has at most {count} tags, and all tags together {mebibytes} MiB: remove some",
        zh: "每个版本最多 {count} 个标签，全部标签合计最多 {mebibytes} MiB。请先删除一些。";
    model_alias_invalid(alias):
        "alias {alias:?}: begin with a letter, and use up to 64 of a-z A-Z 0-9 _ - .",
        zh: "别名 {alias} 不合要求：须以字母开头，由最多 64 个字母、数字或 _ - . 组成。";
    model_alias_is_version(model, name):
        "{name} cannot be both an alias and a version of model {model}: choose another name",
        zh: "{name} 不能既是模型 {model} 的别名又是它的版本号。请换一个名称。";
    model_alias_needs_approval(model, version, state):
        "model {model} {version} is {state}: only an approved version can get an alias",
        zh: "模型 {model} 的版本 {version} 未获批准或已停用（{state}），不能设置别名。";
    model_aliases_full(count): "a model has at most {count} aliases: remove one",
        zh: "每个模型最多 {count} 个别名。请先删除一个。";
}
