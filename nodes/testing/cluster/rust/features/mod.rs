mod parity;
mod request_values;
mod samples;
mod views;
