//! What people do about alerts, as a function of the log: who is told, by when, and what comes next.

mod alarm_results;
mod arrival;
mod check_in;
mod consent;
mod desk;
mod detectors;
mod evidence;
mod garbage;
mod graver;
mod minor_signs;
mod nights;
mod notices;
mod one_detector;
mod pressing;
mod repeats;
mod restore;
mod returns;
mod revisions;
mod silences;
mod steps;
mod street;
mod tasks;
mod thresholds;
mod told;
mod triage;
mod watches;
