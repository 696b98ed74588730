mod activations;
mod distribution;
mod hostile;
mod lifecycle;
