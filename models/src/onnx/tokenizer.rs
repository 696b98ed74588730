//! Gives a transformer the input `text` in place of its tokens.

use tokenizers::{EncodeOptions, PaddingParams, PaddingStrategy, Tokenizer, TruncationParams};

use crate::package::TOKENIZER;
use crate::{Data, Datatype, Error, Tensor, TensorSpec};

const TEXT: &str = "text";
const IDS: &str = "input_ids";
pub(super) const MASK: &str = "attention_mask";
const TYPES: &str = "token_type_ids";
const LOGITS: &str = "logits";
const PROBABILITIES: &str = "probabilities";
/// Where texts are cut if neither the tokenizer nor the model has a length.
const TOKENS_DEFAULT: usize = 512;
const TOKENS_MAX: usize = 8_192;
const TEXT_BYTES_MAX: usize = 1 << 20;

pub(super) struct TextEncoder {
    tokenizer: Tokenizer,
    truncation: TruncationParams,
    padding: Option<PaddingParams>,
    /// The file's own inputs.
    pub inputs: Vec<TensorSpec>,
    /// The output of a classifier's logits.
    logits: Option<usize>,
    /// The outputs that have a row for each token.
    pub token_outputs: Vec<usize>,
}

fn invalid(why: impl std::fmt::Display) -> Error {
    Error::Package(format!("{TOKENIZER}: {:.300}", why.to_string()))
}

impl TextEncoder {
    /// Changes the file's inputs and outputs into those that are served.
    pub(super) fn new(
        json: &[u8],
        inputs: &mut Vec<TensorSpec>,
        outputs: &mut Vec<TensorSpec>,
    ) -> Result<Self, Error> {
        let json = json.strip_prefix("\u{feff}".as_bytes()).unwrap_or(json);
        let tokenizer = tokenizers::from_bytes(json).map_err(invalid)?;
        let ids = inputs.iter().find(|spec| spec.name == IDS && spec.shape.len() == 2);
        let ids = ids
            .ok_or_else(|| invalid(format!("the model needs an input `{IDS}` [batch, tokens]")))?;
        let mut default = TruncationParams::default();
        default.max_length = TOKENS_DEFAULT;
        let mut truncation = tokenizer.get_truncation().cloned().unwrap_or(default);
        let mut padding = tokenizer.get_padding().cloned();
        if let Ok(length) = usize::try_from(ids.shape[1]) {
            truncation.max_length = truncation.max_length.min(length);
            padding.get_or_insert_default().strategy = PaddingStrategy::Fixed(length);
        }
        truncation.max_length = truncation.max_length.min(TOKENS_MAX);
        let own = inputs.clone();
        inputs.retain(|spec| ![IDS, MASK, TYPES].contains(&spec.name.as_str()));
        inputs.insert(0, TensorSpec::new(TEXT, Datatype::Bytes, [-1, 1]));
        let is_logits = |it: &TensorSpec| {
            it.name == LOGITS && it.datatype == Datatype::Fp32 && matches!(it.shape[..], [_, (2..)])
        };
        let logits = outputs
            .iter()
            .position(is_logits)
            .filter(|_| outputs.iter().all(|it| it.name != PROBABILITIES));
        let added =
            logits.map(|at| TensorSpec { name: PROBABILITIES.into(), ..outputs[at].clone() });
        outputs.extend(added);
        let token_outputs =
            (0..outputs.len()).filter(|at| matches!(outputs[*at].shape[..], [_, -1, _])).collect();
        Ok(Self { tokenizer, truncation, padding, inputs: own, logits, token_outputs })
    }

    /// Stops padding if the model takes any number of tokens and a mask, so that padding would only cost time.
    pub(super) fn skip_needless_padding(&mut self) {
        let has = |name: &str| {
            self.inputs.iter().any(|it| it.name == name && it.shape.get(1) == Some(&-1))
        };
        if has(IDS) && has(MASK) {
            self.padding = None;
        }
    }

    /// Whether the caller has sent tokens instead of a text.
    pub(super) fn is_bypassed(inputs: &[Tensor]) -> bool {
        inputs.iter().any(|input| input.name == IDS)
    }

    /// The file's inputs for the served ones, of which the text is the first. Rows are padded to the longest.
    pub(super) fn encode(&self, served: &[&Tensor]) -> Result<Vec<Tensor>, Error> {
        let wrong = || {
            Error::Tensor(format!("input `{TEXT}` takes UTF-8 of at most {TEXT_BYTES_MAX} bytes"))
        };
        let Some(Data::Bytes(texts)) = served.first().map(|it| &it.data) else {
            return Err(wrong());
        };
        let text = |bytes: &Vec<u8>| {
            String::from_utf8(bytes.clone()).ok().filter(|it| it.len() <= TEXT_BYTES_MAX)
        };
        let texts: Vec<String> = texts.iter().map(text).collect::<Option<_>>().ok_or_else(wrong)?;
        let options = EncodeOptions::default()
            .with_truncation(self.truncation.clone())
            .with_padding(self.padding.clone().unwrap_or_default());
        let rows = self.tokenizer.encode(texts, &options).wait().map_err(invalid)?;
        let input = |spec: &TensorSpec| {
            if let Some(given) = served.iter().find(|it| it.name == spec.name) {
                return Ok(Tensor::clone(given));
            }
            let values = rows.iter().flat_map(|row| {
                (0..row.len()).map(|at| match spec.name.as_str() {
                    MASK => row.attention_mask().map_or(1.0, |all| all[at].into()),
                    TYPES => row.type_ids().map_or(0.0, |all| all[at].into()),
                    _ => row.ids()[at].into(),
                })
            });
            let data = Data::from_f64(spec.datatype, values.collect());
            spec.filled(
                rows.len(),
                data.ok_or_else(|| invalid(format!("its tokens do not fit input {spec}")))?,
            )
        };
        self.inputs.iter().map(input).collect()
    }

    /// The softmax of a classifier's logits.
    pub(super) fn probabilities(&self, outputs: &[Tensor]) -> Option<Tensor> {
        let logits = outputs.get(self.logits?)?;
        let Data::Fp32(values) = &logits.data else { return None };
        let softmax = values.chunks(values.len().checked_div(logits.rows())?).flat_map(|row| {
            row.iter().map(|own| {
                (1.0 / row.iter().map(|it| f64::from(it - own).exp()).sum::<f64>()) as f32
            })
        });
        Tensor::new(PROBABILITIES, logits.shape.clone(), Data::Fp32(softmax.collect())).ok()
    }
}
