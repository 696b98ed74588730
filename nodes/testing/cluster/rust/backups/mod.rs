mod backup;
mod held;
