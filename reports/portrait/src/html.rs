//! The sheet as a page: one A4 on paper, nothing from outside it.

use crate::sheet::{Line, Part, Sheet};
use reports::{Language, escape};
use std::fmt::Write as _;

const STYLE: &str = include_str!("page.css");

impl Sheet {
    pub fn html(&self) -> String {
        let (lang, caption) = match self.language {
            Language::Zh => ("zh-CN", "居民画像"),
            Language::En => ("en", "Portrait"),
        };
        let title = escape(&self.title);
        let mut out = format!(
            "<!doctype html>\n<html lang=\"{lang}\"><head><meta charset=\"utf-8\">\
             <title>{title} · {caption}</title>\n<style>\n{STYLE}</style></head>\n<body>\n<h1>{title}</h1>\n"
        );
        for line in &self.lead {
            let _ = writeln!(out, "<p>{}</p>", escape(line));
        }
        out.push_str("<main>\n");
        for column in &self.columns {
            out.push_str("<div>\n");
            for part in column {
                push_part(&mut out, part);
            }
            out.push_str("</div>\n");
        }
        let _ = write!(out, "</main>\n<footer>{}</footer>\n</body></html>\n", escape(&self.foot));
        out
    }
}

fn push_part(out: &mut String, part: &Part) {
    let _ = writeln!(out, "<section><h2>{}</h2>\n<table>", escape(&part.heading));
    for Line { word, text, is_urgent } in &part.lines {
        let class = if *is_urgent { " class=\"u\"" } else { "" };
        let text = escape(text);
        if word.is_empty() {
            let _ = writeln!(out, "<tr{class}><td colspan=\"2\">{text}</td></tr>");
        } else {
            let _ = writeln!(out, "<tr{class}><th>{}</th><td>{text}</td></tr>", escape(word));
        }
    }
    out.push_str("</table></section>\n");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_stands_in_a_register_stays_text() {
        let attack = "<script>alert(1)</script>\"";
        let line = Line { word: attack.to_owned(), text: attack.to_owned(), is_urgent: true };
        let part = Part { heading: attack.to_owned(), lines: vec![line] };
        let sheet = Sheet {
            language: Language::En,
            title: attack.to_owned(),
            lead: vec![attack.to_owned()],
            columns: [vec![part], Vec::new()],
            foot: attack.to_owned(),
        };
        let page = sheet.html();
        assert!(
            !page.contains("<script") && !page.contains("src=") && !page.contains("url("),
            "{page}"
        );
        assert_eq!(page.matches('<').count(), page.matches('>').count());
    }
}
