mod mqtt;
mod mqtt_alarms;
mod replay;
mod two_brokers;
mod units;
