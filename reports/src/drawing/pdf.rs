//! Drawings as the pages of a PDF, in points.
//!
//! ASCII is set in Helvetica, which every viewer has. Other characters are embedded from [`Fonts`]. What these lack
//! is left to the viewer's Chinese font and named at the foot of the page.

use super::embed::{Subset, write_viewers_font};
use super::{Anchor, Colour, Drawing, FontError, Fonts, MUTED, Pen, Point, Shape, Style, width};
use flate2::{Compression, write::ZlibEncoder};
use pdf_writer::types::{LineCapStyle, LineJoinStyle, TextRenderingMode};
use pdf_writer::{Content, Filter, Finish as _, Name, Pdf, Rect, Ref, Str, TextStr};
use std::collections::BTreeSet;
use std::io::Write as _;

/// The media type.
pub const PDF: &str = "application/pdf";
/// Width and height, upright.
pub const A4: Point = (595.0, 842.0);
/// The most missing characters that one page names.
const NAMED_MAX: usize = 12;
/// A longer file has its pages compressed. A short one stays searchable as text.
const PLAIN_PAGES_MAX: usize = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Face {
    Helvetica,
    Embedded(usize),
    Viewers,
}

impl Face {
    fn name(self) -> String {
        match self {
            Self::Helvetica => "L".to_owned(),
            Self::Embedded(at) => format!("E{at}"),
            Self::Viewers => "H".to_owned(),
        }
    }
}

/// A file with one page for each drawing. The same drawings and fonts give the same bytes.
pub fn pdf(title: &str, pages: Vec<Drawing>, fonts: &Fonts) -> Result<Vec<u8>, FontError> {
    let (mut pdf, mut next) = (Pdf::new(), Ref::new(1));
    let [catalog, tree, info, resources] = [(); 4].map(|()| next.bump());
    pdf.catalog(catalog).pages(tree);
    pdf.document_info(info).title(TextStr(title));
    let mut writer = Writer {
        content: Content::new(),
        subsets: fonts.0.iter().map(Subset::new).collect(),
        used: BTreeSet::new(),
        missing: BTreeSet::new(),
    };
    let (mut kids, is_long) = (Vec::new(), pages.len() > PLAIN_PAGES_MAX);
    for drawing in pages {
        let (id, stream) = (next.bump(), next.bump());
        let size = Rect::new(0.0, 0.0, short(drawing.width), short(drawing.height));
        pdf.page(id)
            .media_box(size)
            .parent(tree)
            .contents(stream)
            .pair(Name(b"Resources"), resources);
        let content = writer.page(&drawing);
        if is_long && let Ok(compressed) = compressed(&content) {
            pdf.stream(stream, &compressed).filter(Filter::FlateDecode);
        } else {
            pdf.stream(stream, &content);
        }
        kids.push(id);
    }
    pdf.pages(tree).count(kids.len() as i32).kids(kids);
    let mut names = Vec::new();
    for face in writer.used {
        let id = next.bump();
        match face {
            Face::Helvetica => {
                let encoding = Name(b"WinAnsiEncoding");
                pdf.type1_font(id).base_font(Name(b"Helvetica")).encoding_predefined(encoding);
            }
            Face::Embedded(at) => writer.subsets[at].write(&mut pdf, id, &mut next)?,
            Face::Viewers => write_viewers_font(&mut pdf, id, &mut next),
        }
        names.push((face.name(), id));
    }
    let names = names.iter().map(|(name, id)| (Name(name.as_bytes()), *id));
    pdf.indirect(resources).dict().insert(Name(b"Font")).dict().pairs(names);
    Ok(pdf.finish())
}

fn compressed(content: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content)?;
    encoder.finish()
}

struct Writer<'a> {
    content: Content,
    subsets: Vec<Subset<'a>>,
    used: BTreeSet<Face>,
    /// The characters of this page that no font has.
    missing: BTreeSet<char>,
}

impl Writer<'_> {
    fn page(&mut self, drawing: &Drawing) -> Vec<u8> {
        self.content.transform([1.0, 0.0, 0.0, -1.0, 0.0, short(drawing.height)]);
        self.content.set_line_join(LineJoinStyle::RoundJoin);
        self.shapes(drawing);
        if !self.missing.is_empty() {
            self.text((30.0, drawing.height - 12.0), &self.notice(), Style::new(6.0, MUTED));
            self.missing.clear();
        }
        std::mem::replace(&mut self.content, Content::new()).finish().into_vec()
    }

    fn notice(&self) -> String {
        if self.subsets.is_empty() {
            return "未嵌入中文字体 No Chinese font is embedded".to_owned();
        }
        let codes = self.missing.iter().map(|letter| format!("U+{:04X}", u32::from(*letter)));
        let mut codes: Vec<String> = codes.take(NAMED_MAX).collect();
        if self.missing.len() > NAMED_MAX {
            codes.push(format!("(+{})", self.missing.len() - NAMED_MAX));
        }
        format!("字体缺字 Missing from the font: {}", codes.join(" "))
    }

    fn shapes(&mut self, drawing: &Drawing) {
        for (shape, _) in &drawing.shapes {
            self.content.save_state();
            match shape {
                Shape::Area { rings, colour } => {
                    self.fill(*colour);
                    for ring in rings {
                        self.path(ring);
                    }
                    self.content.fill_even_odd();
                }
                Shape::Line { points, pen } => {
                    self.pen(*pen);
                    self.path(points).stroke();
                }
                Shape::Dot { at, radius, colour } => {
                    self.pen(Pen::new(*colour, 2.0 * radius)).set_line_cap(LineCapStyle::RoundCap);
                    self.path(&[*at, (at.0 + 0.02, at.1)]).stroke();
                }
                Shape::Text { at, text, style } => self.text(*at, text, *style),
                Shape::Group { at, scale, drawing } => {
                    let scale = short(*scale);
                    self.content.transform([scale, 0.0, 0.0, scale, short(at.0), short(at.1)]);
                    self.shapes(drawing);
                }
            }
            self.content.restore_state();
        }
    }

    fn fill(&mut self, colour: Colour) {
        let [_, red, green, blue] = channels(colour);
        self.content.set_fill_rgb(red, green, blue);
    }

    fn pen(&mut self, pen: Pen) -> &mut Content {
        let [_, red, green, blue] = channels(pen.colour);
        if pen.is_dashed {
            self.content.set_dash_pattern([5.0, 3.0], 0.0);
        }
        self.content.set_stroke_rgb(red, green, blue).set_line_width(short(pen.width))
    }

    fn path(&mut self, points: &[Point]) -> &mut Content {
        for (at, (x, y)) in points.iter().enumerate() {
            let step = if at == 0 { Content::move_to } else { Content::line_to };
            step(&mut self.content, short(*x), short(*y));
        }
        &mut self.content
    }

    fn text(&mut self, (x, y): Point, text: &str, style: Style) {
        let x = match style.anchor {
            Anchor::Start => x,
            Anchor::Middle => x - width(text, style.size) / 2.0,
            Anchor::End => x - width(text, style.size),
        };
        self.fill(style.colour);
        if style.is_bold {
            self.pen(Pen::new(style.colour, style.size / 36.0))
                .set_text_rendering_mode(TextRenderingMode::FillStroke);
        }
        self.content.begin_text().set_text_matrix([1.0, 0.0, 0.0, -1.0, short(x), short(y)]);
        let letters: Vec<(Face, Vec<u8>)> = text.chars().map(|it| self.encode(it)).collect();
        // Glyph ids mean nothing outside their font, so the text itself is kept for copying and searching.
        let has_glyph_ids = letters.iter().any(|(face, _)| matches!(face, Face::Embedded(_)));
        if has_glyph_ids {
            let mut span = self.content.begin_marked_content_with_properties(Name(b"Span"));
            span.properties().actual_text(TextStr(text));
            span.finish();
        }
        for run in letters.chunk_by(|one, next| one.0 == next.0) {
            let bytes: Vec<u8> = run.iter().flat_map(|(_, code)| code).copied().collect();
            self.used.insert(run[0].0);
            self.content.set_font(Name(run[0].0.name().as_bytes()), short(style.size));
            self.content.show(Str(&bytes));
        }
        if has_glyph_ids {
            self.content.end_marked_content();
        }
        self.content.end_text();
    }

    fn encode(&mut self, letter: char) -> (Face, Vec<u8>) {
        if letter.is_ascii() {
            return (Face::Helvetica, vec![letter as u8]);
        }
        for (at, subset) in self.subsets.iter_mut().enumerate() {
            if let Some(code) = subset.code(letter) {
                return (Face::Embedded(at), code.to_be_bytes().to_vec());
            }
        }
        self.missing.insert(letter);
        let units = letter.encode_utf16(&mut [0; 2]).to_vec();
        (Face::Viewers, units.into_iter().flat_map(u16::to_be_bytes).collect())
    }
}

/// Two decimals keep the file small.
fn short(number: f64) -> f32 {
    ((number * 100.0).round() / 100.0) as f32
}

fn channels(colour: Colour) -> [f32; 4] {
    colour.to_be_bytes().map(|channel| short(f64::from(channel) / 255.0))
}
