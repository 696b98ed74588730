mod feed_readings;
mod feeds;
