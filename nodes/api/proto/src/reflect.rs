//! Access to the fields of response messages by name. The build script implements it for every response.

use schema::Text;
use schema::text::Language;
use std::collections::HashMap;

/// A message or one of its fields.
pub trait Value: Send {
    /// Removes the content. A floating-point number becomes NaN, so that it is not mistaken for zero.
    fn clear(&mut self);

    fn view(&mut self) -> View<'_> {
        View::Other
    }

    /// Puts an encoded [`Text`] into a language. A message does so with its `localized` fields and its messages.
    fn render(&mut self, _language: Language) {}
}

pub type Fields<'a> = Vec<(&'static str, &'a mut dyn Value)>;

#[expect(missing_debug_implementations, reason = "the values are personal data")]
pub enum View<'a> {
    Text(&'a str),
    Integer(i64),
    Texts(&'a mut Vec<String>),
    /// With its name. Messages of other packages than `hearth.v1`, and those with a `oneof`, list no fields.
    Message(&'static str, Fields<'a>),
    Messages(&'a mut dyn Messages),
    Other,
}

/// A repeated field of messages.
pub trait Messages {
    fn retain(&mut self, keep: &mut dyn FnMut(&mut dyn Value) -> bool);
}

/// A message that a call may return.
pub trait Output: Value + prost::Message + 'static {
    const NAME: &'static str;
}

impl<M: Output> Messages for Vec<M> {
    fn retain(&mut self, keep: &mut dyn FnMut(&mut dyn Value) -> bool) {
        self.retain_mut(|message| keep(message));
    }
}

impl<M: Output> Value for Vec<M> {
    fn clear(&mut self) {
        *self = Self::new();
    }

    fn view(&mut self) -> View<'_> {
        View::Messages(self)
    }

    fn render(&mut self, language: Language) {
        for message in self {
            message.render(language);
        }
    }
}

impl<T: Value> Value for Option<T> {
    fn clear(&mut self) {
        *self = None;
    }

    fn view(&mut self) -> View<'_> {
        self.as_mut().map_or(View::Other, Value::view)
    }

    fn render(&mut self, language: Language) {
        if let Some(value) = self {
            value.render(language);
        }
    }
}

impl Value for f64 {
    fn clear(&mut self) {
        *self = Self::NAN;
    }
}

impl<V: Send, S: Default + Send> Value for HashMap<String, V, S> {
    fn clear(&mut self) {
        *self = Self::default();
    }
}

impl Value for String {
    fn clear(&mut self) {
        *self = Self::new();
    }

    fn view(&mut self) -> View<'_> {
        View::Text(self)
    }

    fn render(&mut self, language: Language) {
        *self = Text::decode(std::mem::take(self)).render(language);
    }
}

macro_rules! value {
    ($($type:ty $(=> |$this:ident| $view:expr $(; |$language:ident| $render:block)?)?),*) => {$(
        impl Value for $type {
            fn clear(&mut self) {
                *self = <Self as Default>::default();
            }
            $(fn view(&mut self) -> View<'_> {
                let $this = self;
                $view
            }
            $(fn render(&mut self, $language: Language) {
                let $this = self;
                $render
            })?)?
        }
    )*};
}

value!(
    bool, u32, Vec<u8>, Vec<u32>, Vec<u64>, Vec<f32>, Vec<f64>,
    i64 => |it| View::Integer(*it),
    u64 => |it| View::Integer(*it as i64),
    Vec<String> => |it| View::Texts(it); |language| { for text in it { text.render(language); } }
);

macro_rules! output {
    ($type:ty, $name:literal $(, $label:literal $field:ident)*; $($rendered:ident)*) => {
        impl Output for $type {
            const NAME: &'static str = $name;
        }
        value!($type => |_it| View::Message($name, vec![$(($label, &mut _it.$field as &mut dyn Value)),*]);
            |_language| { $(Value::render(&mut _it.$rendered, _language);)* });
    };
}

include!(concat!(env!("OUT_DIR"), "/outputs.rs"));

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hearth::{Alert, Transition};

    #[test]
    fn only_a_localized_field_is_read_as_a_message() {
        let encoded = schema::text::shared::doubtful("x").encode();
        let line =
            Transition { actor: encoded.clone(), reason: encoded.clone(), ..Transition::default() };
        let mut alert = Alert { history: vec![line], ..Alert::default() };
        alert.render(Language::Chinese);
        assert_eq!(alert.history[0].reason, "存疑：x");
        assert_eq!(alert.history[0].actor, encoded);
    }
}
