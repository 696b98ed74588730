//! What one part of a mapping says of a place holds for the others: a condition leaves alone what another one
//! names, and a device has one name however its sensor is written.

use super::block::Block;
use super::mapping::MappingError;
use super::place::Place;
use super::word::Words;

/// Words by the place that they are looked for at.
#[derive(Debug, Default)]
struct Known(Vec<(Place, Words)>);

impl Known {
    fn add(&mut self, place: &Place, words: &Words) {
        match self.0.iter_mut().find(|(each, _)| each == place) {
            Some((_, known)) => known.add_all(words),
            None => self.0.push((place.clone(), words.clone())),
        }
    }

    fn at(&self, place: &Place) -> Words {
        let found = self.0.iter().find(|(each, _)| each == place);
        found.map_or_default(|(_, words)| words.clone())
    }
}

/// For all conditions of a mapping.
pub(super) fn share(blocks: &mut [Block]) {
    let mut known = Known::default();
    for condition in blocks.iter().flat_map(|block| &block.when) {
        known.add(&condition.place, &condition.words);
    }
    for condition in blocks.iter_mut().flat_map(|block| &mut block.when) {
        condition.words = known.at(&condition.place);
    }
}

/// For the devices of a file. Messages are written by programs, which name a device one way only.
pub(super) fn name_devices(blocks: &mut [Block]) -> Result<(), MappingError> {
    let mut known = Known::default();
    for (at, block) in blocks.iter_mut().enumerate() {
        for condition in &block.when {
            known.add(&condition.place, &condition.words);
        }
        let (_, fields) = block.parts();
        for field in fields {
            if let Some((one, other)) = &field.rivals {
                return Err(MappingError::Layout {
                    path: format!("event[{}]", at + 1),
                    reason: format!(
                        "{one:?} and {other:?} in a map are one word for people's programs: \
                         give them one meaning, or leave one out"
                    ),
                });
            }
            known.add(&field.place, &field.words);
        }
    }
    for block in blocks {
        let place = std::mem::replace(&mut block.device_id.place, Place::Line);
        block.device_id.place = place.into_name(&|place| known.at(place));
    }
    Ok(())
}
