mod bad_input;
mod compression;
