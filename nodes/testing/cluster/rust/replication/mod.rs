mod empty_disk;
mod kill_leader;
mod majority;
mod read_levels;
mod rebuild;
mod restart;
mod slow_cluster;
mod snapshot;
