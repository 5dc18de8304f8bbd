//! Directed scenarios on a simulated cluster. All checkers run after every step, as in a random run.

mod bug_reports;
mod failover_reports;
mod half_broken;
mod repair;
mod scenario;
mod suspicion;
mod traps; // situations that Raft alone does not handle well
