mod alerts;
mod family;
mod outbox;
mod retries;
mod rules;
mod sheng;
mod silences;
mod timers;
