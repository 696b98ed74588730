//! A sheet of paper: for a printer as plain text, for a page as HTML. Whatever people wrote stays text.

/// One part of a sheet.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Piece {
    Heading(String),
    Say(String),
    /// Cells, side by side.
    Row(Vec<String>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Paper {
    title: String,
    pieces: Vec<Piece>,
}

/// One line: what would break it, or turn its letters round, is left out.
fn line(text: &str) -> String {
    let turns = |letter: char| matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let letters = text.chars().filter(|letter| !turns(*letter));
    let letters = letters.map(|letter| {
        let breaks = letter.is_control() || matches!(letter, '\u{2028}' | '\u{2029}');
        if breaks { ' ' } else { letter }
    });
    letters.collect::<String>().trim().to_owned()
}

fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            other => safe.push(other),
        }
    }
    safe
}

impl Paper {
    pub(crate) fn new(title: &str) -> Self {
        Self { title: line(title), pieces: Vec::new() }
    }

    pub(crate) fn heading(&mut self, text: &str) {
        self.pieces.push(Piece::Heading(line(text)));
    }

    /// A sentence of its own line.
    pub(crate) fn say(&mut self, text: impl AsRef<str>) {
        self.pieces.push(Piece::Say(line(text.as_ref())));
    }

    pub(crate) fn row(&mut self, cells: &[&str]) {
        self.pieces.push(Piece::Row(cells.iter().map(|cell| line(cell)).collect()));
    }

    pub fn text(&self) -> String {
        let mut text = format!("{}\n", self.title);
        for piece in &self.pieces {
            let line = match piece {
                Piece::Heading(heading) => format!("\n{heading}"),
                Piece::Say(said) => said.clone(),
                Piece::Row(cells) => cells.join("  "),
            };
            text = format!("{text}{line}\n");
        }
        text
    }

    /// A part of a page, without scripts, styles or addresses.
    pub fn html(&self) -> String {
        let mut html = format!("<article lang=\"zh-CN\">\n<h1>{}</h1>\n", escaped(&self.title));
        let mut in_table = false;
        for piece in &self.pieces {
            let is_row = matches!(piece, Piece::Row(_));
            if is_row != in_table {
                html.push_str(if is_row { "<table>\n" } else { "</table>\n" });
                in_table = is_row;
            }
            match piece {
                Piece::Heading(heading) => html = format!("{html}<h2>{}</h2>\n", escaped(heading)),
                Piece::Say(said) => html = format!("{html}<p>{}</p>\n", escaped(said)),
                Piece::Row(cells) => {
                    let cells = cells.iter().map(|cell| format!("<td>{}</td>", escaped(cell)));
                    html = format!("{html}<tr>{}</tr>\n", cells.collect::<String>());
                }
            }
        }
        html.push_str(if in_table { "</table>\n</article>\n" } else { "</article>\n" });
        html
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_people_wrote_stays_text() {
        let mut paper = Paper::new("a & b");
        paper.say("<script>alert('x')</script>\n决定人：\u{202e}别人");
        paper.row(&["\"1\"", "2"]);
        let html = paper.html();
        assert!(!html.contains("<script") && html.contains("&lt;script&gt;alert(&#39;x&#39;)"));
        assert!(html.contains("<h1>a &amp; b</h1>") && html.contains("<td>&quot;1&quot;</td>"));
        assert_eq!(paper.text().lines().count(), 3, "no line is added by whoever writes a reason");
        assert!(!paper.text().contains('\u{202e}'));
    }
}
