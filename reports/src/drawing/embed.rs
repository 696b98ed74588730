//! The font objects of a PDF.

use super::font::{Font, FontError, compact_outlines};
use pdf_writer::types::{CidFontType, FontFlags, SystemInfo, UnicodeCmap};
use pdf_writer::writers::FontDescriptor;
use pdf_writer::{Finish as _, Name, Pdf, Rect, Ref, Str};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use subsetter::GlyphRemapper;

const IDENTITY: SystemInfo<'_> =
    SystemInfo { registry: Str(b"Adobe"), ordering: Str(b"Identity"), supplement: 0 };

/// The glyphs of one font that a document uses.
pub(super) struct Subset<'a> {
    font: &'a Font,
    glyphs: GlyphRemapper,
    codes: BTreeMap<char, Option<u16>>,
}

impl<'a> Subset<'a> {
    pub(super) fn new(font: &'a Font) -> Self {
        Self { font, glyphs: GlyphRemapper::new(), codes: BTreeMap::new() }
    }

    /// Adds a character, if the font has it, and gives its code in the subset.
    pub(super) fn code(&mut self, letter: char) -> Option<u16> {
        let add = || Some(self.glyphs.remap(self.font.glyph(letter)?));
        *self.codes.entry(letter).or_insert_with(add)
    }

    pub(super) fn write(&self, pdf: &mut Pdf, id: Ref, next: &mut Ref) -> Result<(), FontError> {
        let [face, about, file, unicode] = [(); 4].map(|()| next.bump());
        let data = self.font.subset(&self.glyphs)?;
        // A subset's name begins with six capitals that distinguish it from other subsets.
        let tag: String =
            Sha256::digest(&data).iter().take(6).map(|byte| char::from(b'A' + byte % 26)).collect();
        let name = format!("{tag}+{}", self.font.name().as_deref().unwrap_or("Font"));
        let name = Name(name.as_bytes());
        pdf.type0_font(id)
            .base_font(name)
            .encoding_predefined(Name(b"Identity-H"))
            .descendant_font(face)
            .to_unicode(unicode);
        let mut font = pdf.cid_font(face);
        font.base_font(name).system_info(IDENTITY).font_descriptor(about);
        let advances = self.glyphs.remapped_gids().map(|glyph| self.font.advance(glyph));
        font.widths().consecutive(0, advances.map(|advance| advance.unwrap_or(1000.0)));
        if let Some(compact) = compact_outlines(&data) {
            font.subtype(CidFontType::Type0);
            font.finish();
            descriptor(pdf, about, name).font_file3(file);
            pdf.stream(file, compact).pair(Name(b"Subtype"), Name(b"CIDFontType0C"));
        } else {
            font.subtype(CidFontType::Type2).cid_to_gid_map_predefined(Name(b"Identity"));
            font.finish();
            descriptor(pdf, about, name).font_file2(file);
            pdf.stream(file, &data).pair(Name(b"Length1"), data.len() as i32);
        }
        let mut map = UnicodeCmap::new(Name(b"Custom"), IDENTITY);
        for (letter, code) in &self.codes {
            if let Some(code) = code {
                map.pair(*code, *letter);
            }
        }
        pdf.cmap(unicode, &map.finish());
        Ok(())
    }
}

/// The Song face that Adobe names for the GB1 collection, which the viewer supplies. Its codes are UTF-16.
pub(super) fn write_viewers_font(pdf: &mut Pdf, id: Ref, next: &mut Ref) {
    let (face, about, song) = (next.bump(), next.bump(), Name(b"STSong-Light"));
    pdf.type0_font(id)
        .base_font(song)
        .encoding_predefined(Name(b"UniGB-UTF16-H"))
        .descendant_font(face);
    pdf.cid_font(face)
        .subtype(CidFontType::Type0)
        .base_font(song)
        .system_info(SystemInfo { ordering: Str(b"GB1"), supplement: 5, ..IDENTITY })
        .font_descriptor(about)
        .default_width(1000.0);
    descriptor(pdf, about, song);
}

/// With the metrics of the ideographic em square.
fn descriptor<'a>(pdf: &'a mut Pdf, id: Ref, name: Name<'_>) -> FontDescriptor<'a> {
    let mut descriptor = pdf.font_descriptor(id);
    descriptor
        .name(name)
        .flags(FontFlags::SYMBOLIC | FontFlags::SERIF)
        .bbox(Rect::new(-200.0, -300.0, 1200.0, 1100.0))
        .italic_angle(0.0)
        .ascent(880.0)
        .descent(-120.0)
        .cap_height(880.0)
        .stem_v(93.0);
    descriptor
}
