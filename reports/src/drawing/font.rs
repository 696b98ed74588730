//! Finds fonts, and reads the three things that a PDF needs of one: its name, glyph ids and advances.

use skrifa::instance::{LocationRef, Size};
use skrifa::raw::TableProvider as _;
use skrifa::string::StringId;
use skrifa::{FontRef, GlyphId, MetadataProvider as _, Tag};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

const VARIABLE: &str = "HEARTH_FONTS";
const FILE_BYTES_MAX: u64 = 128 << 20;
const FACES_MAX: u32 = 64;
const FOLDERS: [&str; 3] = ["/usr/share/fonts", "/usr/local/share/fonts", "/System/Library/Fonts"];
/// Files of Chinese fonts, the preferred one first.
const FILES: [&str; 10] = [
    "NotoSansCJK-Regular.ttc",
    "NotoSansCJKsc-Regular.otf",
    "SourceHanSansSC-Regular.otf",
    "SourceHanSansCN-Regular.otf",
    "wqy-microhei.ttc",
    "wqy-zenhei.ttc",
    "DroidSansFallbackFull.ttf",
    "uming.ttc",
    "simsun.ttc",
    "Hiragino Sans GB.ttc",
];

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the font {} cannot be used: {reason}: name another one in {VARIABLE}", path.display())]
pub struct FontError {
    path: PathBuf,
    reason: String,
}

/// Fonts to embed. A character is taken from the first one that has it.
#[derive(Debug, Default)]
pub struct Fonts(pub(super) Vec<Font>);

impl Fonts {
    /// The files that `HEARTH_FONTS` lists, or else one installed Chinese font, if any. They are read once.
    pub fn installed() -> Result<&'static Self, FontError> {
        static LOADED: OnceLock<Fonts> = OnceLock::new();
        if let Some(fonts) = LOADED.get() {
            return Ok(fonts);
        }
        #[expect(clippy::disallowed_methods, reason = "a search path for nodes and commands alike")]
        let fonts = if let Some(list) = std::env::var_os(VARIABLE) {
            Self::read(std::env::split_paths(&list).filter(|path| !path.as_os_str().is_empty()))?
        } else {
            let files: Vec<_> = FOLDERS.iter().flat_map(|it| files_in(Path::new(it), 3)).collect();
            let known = FILES.iter().filter_map(|name| files.iter().find(|it| it.ends_with(name)));
            Self(known.filter_map(|path| Font::read(path).ok()).take(1).collect())
        };
        Ok(LOADED.get_or_init(|| fonts))
    }

    /// Reads TrueType or OpenType files. Of a collection it takes the face for Simplified Chinese, or the first.
    pub fn read(paths: impl IntoIterator<Item = PathBuf>) -> Result<Self, FontError> {
        paths.into_iter().map(|path| Font::read(&path)).collect::<Result<_, _>>().map(Self)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

fn files_in(folder: &Path, depth: u8) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    paths
        .flat_map(|it| if depth > 0 && it.is_dir() { files_in(&it, depth - 1) } else { vec![it] })
        .collect()
}

#[derive(Debug)]
pub(super) struct Font {
    path: PathBuf,
    data: Vec<u8>,
    face: u32,
}

impl Font {
    fn read(path: &Path) -> Result<Self, FontError> {
        let mut font = Self { path: path.to_owned(), data: Vec::new(), face: 0 };
        let file = std::fs::metadata(path).map_err(|error| font.error(&error))?;
        if !file.is_file() || file.len() > FILE_BYTES_MAX {
            return Err(font.error(&format!("it is no file of at most {FILE_BYTES_MAX} bytes")));
        }
        font.data = std::fs::read(path).map_err(|error| font.error(&error))?;
        let simplified = (0..FACES_MAX).find(|face| {
            font.face = *face;
            font.name().is_some_and(|name| name.to_lowercase().contains("sc-"))
        });
        font.face = simplified.unwrap_or(0);
        if !font.tables().map(|it| it.charmap()).is_some_and(|it| it.has_map() && !it.is_symbol()) {
            return Err(font.error(&"it is no TrueType or OpenType font for Unicode"));
        }
        font.subset(&subsetter::GlyphRemapper::new())?;
        Ok(font)
    }

    fn error(&self, reason: &dyn ToString) -> FontError {
        FontError { path: self.path.clone(), reason: reason.to_string() }
    }

    pub(super) fn subset(&self, glyphs: &subsetter::GlyphRemapper) -> Result<Vec<u8>, FontError> {
        subsetter::subset(&self.data, self.face, glyphs).map_err(|error| self.error(&error))
    }

    fn tables(&self) -> Option<FontRef<'_>> {
        FontRef::from_index(&self.data, self.face).ok()
    }

    /// The PostScript name.
    pub(super) fn name(&self) -> Option<String> {
        let name =
            self.tables()?.localized_strings(StringId::POSTSCRIPT_NAME).english_or_first()?;
        Some(name.chars().filter(char::is_ascii_graphic).collect())
    }

    pub(super) fn glyph(&self, letter: char) -> Option<u16> {
        let glyph = self.tables()?.charmap().map(letter)?;
        u16::try_from(glyph.to_u32()).ok().filter(|glyph| *glyph != 0)
    }

    /// In whole thousandths of the size.
    pub(super) fn advance(&self, glyph: u16) -> Option<f32> {
        let tables = self.tables()?;
        let metrics = tables.glyph_metrics(Size::unscaled(), LocationRef::default());
        let units = metrics.advance_width(GlyphId::from(glyph))? as u32;
        Some((units * 1000).checked_div(tables.head().ok()?.units_per_em().into())? as f32)
    }
}

/// The outlines of a font in the Compact Font Format. A TrueType font has none.
pub(super) fn compact_outlines(file: &[u8]) -> Option<&[u8]> {
    Some(FontRef::new(file).ok()?.table_data(Tag::new(b"CFF "))?.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file whose only table is a `cmap` with this subtable.
    fn file(subtable: &[u16]) -> Vec<u8> {
        let length = 12 + 2 * subtable.len() as u16;
        let head = [1, 0, 1, 0, 0, 0, 0x636d, 0x6170, 0, 0, 0, 28, 0, length, 0, 1, 3, 1, 0, 12];
        head.iter().chain(subtable).flat_map(|word| word.to_be_bytes()).collect()
    }

    fn glyphs(data: &[u8]) -> [Option<u16>; 4] {
        let font = Font { path: PathBuf::new(), data: data.to_vec(), face: 0 };
        let _ = (font.name(), font.advance(1));
        ['B', 'C', '一', '𠮷'].map(|letter| font.glyph(letter))
    }

    #[test]
    fn both_character_maps_are_read_and_garbage_has_no_glyphs() {
        let basic = file(&[4, 0, 0, 4, 0, 0, 0, 66, 0x4e00, 0, 65, 0x4e00, 0xffc0, 0, 0, 2, 9]);
        assert_eq!(glyphs(&basic), [Some(2), None, Some(9), None]);
        let full = file(&[12, 0, 0, 0, 0, 0, 0, 1, 2, 0x0bb0, 2, 0x0bbf, 0, 100]);
        assert_eq!(glyphs(&full), [None, None, None, Some(107)]);
        let read = |input: &[u8]| -> fuzz::Said {
            glyphs(input).into_iter().flatten().next().ok_or("this font has none of the glyphs")?;
            Ok(())
        };
        fuzz::Target::new("font", read).taking([basic, full]).run();
    }

    #[test]
    fn a_file_that_is_no_font_is_refused_by_name() {
        for (path, reason) in
            [("Cargo.toml", "no TrueType"), ("src", "no file"), ("a.ttf", "No such")]
        {
            let error = Fonts::read([path.into()]).unwrap_err().to_string();
            assert!(error.contains(path) && error.contains(reason), "{error}");
        }
    }
}
