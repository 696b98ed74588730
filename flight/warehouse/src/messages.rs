//! What a caller is told of columns above their class.

schema::messages! {
    needs_hidden_columns(what, columns, class): "{what} needs {columns}, above your class ({class})",
        zh: "{what} 要用到对您不予显示的列：{columns}";
    hidden_column(columns, class): "the statement needs {columns}, above your class ({class})",
        zh: "以下列对您不予显示，不能用于筛选、关联、分组、排序或计算：{columns}";
    columns_read_as_null(columns): "hidden from you and read as NULL: {columns}",
        zh: "以下列对您不予显示，结果中为空值：{columns}";
}
