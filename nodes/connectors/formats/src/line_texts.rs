//! Why a line of a text file cannot be read.

schema::messages! {
    line_too_long(bytes): "the line has more than {bytes} bytes", zh: "此行超过 {bytes} 字节";
    line_in_other_encoding(encoding): "the line is not {encoding}", zh: "此行有乱码，不是 {encoding} 编码";
    line_quote_open(): "a quote is opened and not closed on this line", zh: "此行的引号不成对";
    line_too_wide(max, cells): "a line may have {max} columns, this one has {cells}",
        zh: "每行最多 {max} 列，此行有 {cells} 列";
    line_in_damaged_file(why): "{why}", zh: "文件已损坏或不完整，从此行起无法读取";
}
