mod bad_start;
mod shipped_config;
