//! What the manifest of a model that gives a vector may say.

use crate::{Format, Manifest};

impl Manifest {
    /// Whether the model gives a vector. It then has no score.
    pub fn gives_vector(&self) -> bool {
        self.output.vector.is_some()
    }

    pub(crate) fn check_vector(&self) -> Result<(), String> {
        let output = &self.output;
        if !self.gives_vector() {
            if output.pooling.is_some() || output.normalize {
                return Err("output.pooling and output.normalize need output.vector".into());
            }
            return Ok(());
        }
        if self.format != Format::Onnx {
            return Err("output.vector needs an ONNX file".into());
        }
        let about_scores = [
            ("output.score", output.score.is_some()),
            ("output.class", output.class.is_some()),
            ("alert", self.alert.is_some()),
            ("bands", !self.bands.is_empty()),
            ("coverage", self.coverage.is_some()),
            ("scoring", !self.scoring.is_empty()),
            ("log", self.log.is_some()),
            ("gates", !self.gates.is_open()),
            ("watch", !self.watch.is_empty()),
            ("reasons", !self.reasons.is_empty()),
        ];
        match about_scores.into_iter().find(|(_, is_given)| *is_given) {
            Some((key, _)) => {
                Err(format!("a model that gives a vector has no score: leave out {key}"))
            }
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_vector_takes_nothing_that_needs_a_score() {
        let text = "name = 'm'\nversion = '1'\nformat = 'onnx'\noutput = { vector = 'y', pooling = 'first' }\n";
        let manifest = Manifest::parse(text).unwrap();
        assert!(manifest.gives_vector());
        assert_eq!(Manifest::parse(&manifest.to_toml().unwrap()), Ok(manifest));
        for (wrong, cause) in [
            (format!("{text}bands = [{{ name = 'high', min_score = 1 }}]"), "leave out bands"),
            (text.replace("vector", "score"), "need output.vector"),
            (text.replace("onnx", "linfa"), "needs an ONNX file"),
        ] {
            let error = Manifest::parse(&wrong).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
